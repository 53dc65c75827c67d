package model

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// TestPackedRunsComeBack checks that packing preserves everything except the
// columns of the row and the output of successful attempts.
func TestPackedRunsComeBack(t *testing.T) {
	p := NewPacker()
	rapid.Check(t, func(t *rapid.T) {
		want := anyRun(t)
		got := ledger.Run{ID: want.ID, Job: want.Job, Cluster: want.Cluster}
		require.NoError(t, p.Unpack(p.Pack(&want), &got))
		for i := range want.Attempts {
			if o := want.Attempts[i].Outcome; o != nil && o.State == run.StateSucceeded {
				o.Tail = ""
			}
		}
		require.Equal(t, want, got)
	})
}

// TestPackedStatus checks that a status comes back, and that it follows the body
// that earlier releases read.
func TestPackedStatus(t *testing.T) {
	p := NewPacker()
	want := ledger.Run{Attempts: []ledger.Attempt{{Number: 1}, {Number: 2, Outcome: &run.Outcome{State: run.StateFailed, ExitCode: run.NoExitCode}}}}
	without := p.Pack(&want)
	want.Attempts[1].Outcome.Status = "HTTP 503"
	body := p.Pack(&want)
	require.Equal(t, without, body[:len(without)])
	var got ledger.Run
	require.NoError(t, p.Unpack(body, &got))
	require.Equal(t, want, got)
	row := RowOf(&got)
	require.Equal(t, "HTTP 503", row.Status)
	require.Nil(t, row.ExitCode)
}

// TestPackedStderrLine checks the same for the line of stderr, and that lists show it.
func TestPackedStderrLine(t *testing.T) {
	p := NewPacker()
	want := ledger.Run{Reason: run.ReasonAttemptsUsed, Attempts: []ledger.Attempt{
		{Number: 1, Outcome: &run.Outcome{State: run.StateFailed}},
		{Number: 2, Outcome: &run.Outcome{State: run.StateFailed, Reason: run.ReasonOutOfMemory, Tail: "step 1 done\n"}},
	}}
	without := p.Pack(&want)
	want.Attempts[0].Outcome.Status, want.Attempts[0].Outcome.StderrLine = "HTTP 503", "refused"
	want.Attempts[1].Outcome.StderrLine = "Killed"
	body := p.Pack(&want)
	require.Equal(t, without, body[:len(without)])
	var got ledger.Run
	require.NoError(t, p.Unpack(body, &got))
	require.Equal(t, want, got)
	require.Equal(t, "killed for exceeding the memory limit, no attempts left. Last output: Killed", RowOf(&got).Why)
}

// TestPackedParams checks the same for parameters, also of a run without attempts, and for
// what an outcome says about a retry.
func TestPackedParams(t *testing.T) {
	p := NewPacker()
	for attempts := range 3 {
		var want ledger.Run
		for range attempts {
			want.Attempts = append(want.Attempts, ledger.Attempt{Outcome: &run.Outcome{State: run.StateFailed}})
		}
		without := p.Pack(&want)
		want.Params = map[string]string{"region": "us", "note": ""}
		for i, a := range want.Attempts {
			a.Outcome.Permanent, a.Outcome.RetryAfter = i == 0, time.Duration(i)*time.Minute
		}
		body := p.Pack(&want)
		require.Equal(t, without, body[:len(without)])
		got := ledger.Run{Params: map[string]string{"stale": "x"}}
		require.NoError(t, p.Unpack(body, &got))
		require.Equal(t, want, got)
		require.Equal(t, want.Params, RowOf(&got).Params)
	}
}

// TestPackedNeeds checks the same for needs, a mark and outputs.
func TestPackedNeeds(t *testing.T) {
	p, at, outputs := NewPacker(), time.Unix(1e9, 5).UTC(), map[string]string{"rows": "1"}
	for attempts := range 3 {
		var want ledger.Run
		for range attempts {
			want.Attempts = append(want.Attempts, ledger.Attempt{Outcome: &run.Outcome{}})
		}
		without := p.Pack(&want)
		want.Needs = []run.NeedStatus{{Job: "a", Due: at, Result: run.ResultFailed, Failure: &run.Failure{Job: "a", At: at}}}
		want.NeedsUntil, want.Marked, want.Params = at, &ledger.Mark{At: at, By: "ann", Outputs: outputs}, outputs
		if attempts > 0 {
			want.Attempts[attempts-1].Outcome.Outputs = outputs
		}
		body := p.Pack(&want)
		require.Equal(t, without, body[:len(without)])
		var got ledger.Run
		require.NoError(t, p.Unpack(body, &got))
		require.Equal(t, want, got)
	}
}

// TestDamagedBodiesAreErrors truncates bodies and overwrites bytes.
func TestDamagedBodiesAreErrors(t *testing.T) {
	p := NewPacker()
	rapid.Check(t, func(t *rapid.T) {
		r := anyRun(t)
		body := p.Pack(&r)
		cut := rapid.IntRange(0, len(body)-1).Draw(t, "cut")
		withoutOriginal := r
		withoutOriginal.Original = ""
		if cut == len(p.Pack(&withoutOriginal)) {
			require.NoError(t, p.Unpack(body[:cut], &ledger.Run{}), "releases end their bodies here")
		} else {
			require.Error(t, p.Unpack(body[:cut], &ledger.Run{}))
		}
		body[rapid.IntRange(0, len(body)-1).Draw(t, "at")] = rapid.Byte().Draw(t, "byte")
		_ = p.Unpack(body, &ledger.Run{}) // must not panic or use up the memory
	})
}

func anyRun(t *rapid.T) ledger.Run {
	instant := rapid.Custom(func(t *rapid.T) time.Time {
		if rapid.Bool().Draw(t, "none") {
			return time.Time{}
		}
		return time.Unix(rapid.Int64Range(-62_000_000_000, 253_402_300_799).Draw(t, "s"), rapid.Int64Range(0, 999_999_999).Draw(t, "ns")).UTC()
	})
	word := func(name string) string {
		return rapid.OneOf(rapid.SampledFrom(words()), rapid.String()).Draw(t, name)
	}
	r := ledger.Run{
		ID: run.ID(rapid.String().Draw(t, "id")), Job: "j", Cluster: "c", Due: instant.Draw(t, "due"),
		Trigger: run.Trigger(word("trigger")), State: run.State(word("state")), Reason: word("reason"),
		EnqueuedAt: instant.Draw(t, "enqueued"), EndedAt: instant.Draw(t, "ended"), NotBefore: instant.Draw(t, "not before"),
		Hops: rapid.Int().Draw(t, "hops"), Fence: rapid.Int64().Draw(t, "fence"), NotesCut: rapid.Int().Draw(t, "cut"),
		Original: run.ID(word("original")), Version: word("version"), Backfill: word("backfill"), DiscardedAt: instant.Draw(t, "discarded"),
	}
	for range rapid.IntRange(0, 2).Draw(t, "env names") {
		r.EnvNames = append(r.EnvNames, word("env name"))
	}
	for range rapid.IntRange(0, 3).Draw(t, "attempts") {
		a := ledger.Attempt{
			Number: rapid.Int().Draw(t, "number"), Fence: rapid.Int64().Draw(t, "fence"), State: run.State(word("state")),
			Worker: word("worker"), EnqueuedAt: instant.Draw(t, "enqueued"), NotBefore: instant.Draw(t, "not before"),
			ClaimedAt: instant.Draw(t, "claimed"), StartedAt: instant.Draw(t, "started"),
		}
		if rapid.Bool().Draw(t, "outcome") {
			a.Outcome = &run.Outcome{
				State: run.State(word("state")), ExitCode: rapid.Int().Draw(t, "exit"), Signal: word("signal"),
				StartFailure: word("failure"), Reason: word("reason"), StartedAt: instant.Draw(t, "started"), EndedAt: instant.Draw(t, "ended"),
				CPUTime: time.Duration(rapid.Int64().Draw(t, "cpu")), PeakMemoryBytes: rapid.Int64().Draw(t, "peak"),
				OutputBytes: rapid.Int64().Draw(t, "bytes"), OutputCutBytes: rapid.Int64().Draw(t, "cut"), Tail: word("tail"),
			}
		}
		r.Attempts = append(r.Attempts, a)
	}
	for range rapid.IntRange(0, 3).Draw(t, "notes") {
		r.Notes = append(r.Notes, ledger.Note{
			At: instant.Draw(t, "at"), Type: run.EventType(word("type")), Attempt: rapid.Int().Draw(t, "attempt"),
			By: word("by"), Reason: word("reason"),
		})
	}
	return r
}

// Lists explain a success only if it needs a look.
func TestPackedRemarks(t *testing.T) {
	p := NewPacker()
	for want, o := range map[string]run.Outcome{
		"":                     {Daemons: "nginx"},
		"dump: error: refused": {StderrLine: "dump: error: refused"},
		"(ssh-agent)":          {Remarks: run.Remarks{StoppedDaemons: "ssh-agent"}},
	} {
		o.State = run.StateSucceeded
		packed := ledger.Run{Attempts: []ledger.Attempt{{Number: 1, Outcome: &o}}}
		var got ledger.Run
		require.NoError(t, p.Unpack(p.Pack(&packed), &got))
		require.Equal(t, packed, got)
		why := RowOf(&got).Why
		require.Contains(t, why, want)
		require.Equal(t, want == "", why == "")
	}
}
