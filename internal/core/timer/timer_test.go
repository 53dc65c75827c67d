package timer_test

import (
	"encoding/hex"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

func noon() time.Time { return time.Date(2026, 11, 21, 12, 0, 0, 0, time.UTC) }

// play takes steps such as "set5", "cancel#id" and "fire", and passes the timer through its record after each.
func play(t *testing.T, steps string) (tm timer.Timer, results []string) {
	for step := range strings.FieldsSeq(steps) {
		what, id, _ := strings.Cut(step, "#")
		r, result := run.TimerRequest{Type: run.TimerCancel, ID: id}, timer.Fired
		if strings.HasPrefix(what, "set") {
			r.Type, r.At, r.Params = run.TimerSet, noon().Add(time.Duration(what[3]-'0')*time.Minute), map[string]string{"p": what[4:]}
		}
		if what == "fire" {
			tm.Fire("r1", noon())
		} else {
			result, _ = tm.Apply(&r, noon())
		}
		if results = append(results, string(result)); tm.State() != "" {
			again, _, err := timer.Decode(tm.Key, string(tm.Encode(0)))
			require.NoError(t, err)
			require.Equal(t, tm, again)
		}
	}
	return tm, results
}

func TestWhatRequestsDo(t *testing.T) {
	for steps, want := range map[string]string{
		"set1 set2 set2 set2x set1":          "set replaced repeated replaced replaced",
		"cancel set1 cancel cancel set1":     "not_found set cancelled cancelled set",
		"set1 fire cancel cancel set1":       "set fired too_late too_late repeated",
		"set1 fire set2 set1 fire set2x":     "set fired set repeated fired set",
		"set1 cancel cancel#a set2 cancel#a": "set cancelled cancelled set repeated",
		"set1#a fire set2#a":                 "set fired repeated",
		"set1#a cancel#a set1#a":             "set cancelled repeated",
		"set1 cancel#a set2 cancel#a":        "set cancelled set repeated",
	} {
		_, results := play(t, steps)
		require.Equal(t, want, strings.Join(results, " "), steps)
	}
}

// TestStoredForm holds the record, with its hashes, to what running systems have written.
func TestStoredForm(t *testing.T) {
	tm, _ := play(t, "set1#a fire set2x")
	require.Equal(t, "02060000020270027806008098d2dfbf68c0a907c3f3b190a1d3a4bd8e0100068098d2dfbf68c0a907939492a6c385e7c85b047231008098d2dfbf6880d30e0000", hex.EncodeToString(tm.Encode(3)))
}

func TestDamagedRecordsAreRefused(t *testing.T) {
	tm, _ := play(t, "set1#a fire set2x")
	value := tm.Encode(3)
	for n := range value {
		_, _, err := timer.Decode("k", string(value[:n]))
		require.ErrorIs(t, err, timer.ErrDamaged)
	}
	rapid.Check(t, func(t *rapid.T) {
		changed := tm.Encode(3)
		changed[rapid.IntRange(0, len(value)-1).Draw(t, "at")] = rapid.Byte().Draw(t, "byte")
		got, _, err := timer.Decode("k", string(changed))
		require.True(t, err != nil || got.State() != "")
	})
}

func TestEndedTimersAreForgottenByAgeAndNumber(t *testing.T) {
	table := new(timer.Store).Current("a", 0)
	for i := range 5 {
		tm, at := table.Get(fmt.Sprint(i)), noon().Add(time.Duration(i)*time.Hour)
		if tm.Apply(&run.TimerRequest{Type: run.TimerSet, At: at}, at); i > 0 {
			tm.Fire("r", at)
		}
		table.Put(&tm)
	}
	require.Equal(t, []timer.Write{{Name: timer.Name{Job: "a", Key: "1"}}}, table.Expire(3, 10, noon()))
	require.Len(t, table.Expire(3, 10, noon().Add(timer.KeepEnded+3*time.Hour)), 2)
	require.Len(t, table.Expire(0, 10, noon().Add(run.MaxTimerDelay)), 1)
	require.Equal(t, 1, table.Pending())
}

func BenchmarkRestore(b *testing.B) {
	var store timer.Store
	var tm timer.Timer
	tm.Apply(&run.TimerRequest{Type: run.TimerSet, At: noon().Add(time.Hour), Params: map[string]string{"reason": "unpaid"}}, noon())
	for i, value := 0, tm.Encode(0); b.Loop(); i++ {
		require.NoError(b, store.Restore(timer.Write{Name: timer.Name{Job: "expire", Key: fmt.Sprintf("order-%030d", i)}, Value: value}))
	}
	var memory runtime.MemStats
	runtime.GC()
	runtime.ReadMemStats(&memory)
	b.ReportMetric(float64(memory.HeapAlloc)/float64(store.Current("expire", 0).Pending()), "bytes/timer")
}

func TestLatestRequestWinsAcrossPartitions(t *testing.T) {
	now := time.Unix(1000, 0)
	rapid.Check(t, func(t *rapid.T) {
		types := rapid.SliceOfN(rapid.SampledFrom([]run.TimerRequestType{run.TimerSet, run.TimerCancel}), 4, 4).Draw(t, "types")
		var one timer.Timer
		for _, i := range rapid.Permutation([]int{0, 1, 2, 3}).Draw(t, "order of reading") {
			r := run.TimerRequest{Type: types[i], At: time.Unix(2000+int64(i), 0)}
			one.ApplyFrom(timer.Origin{Partition: int32(i), Timestamp: int64(1 + i)}, &r, now)
			var err error
			one, _, err = timer.Decode("k", string(one.Encode(0)))
			require.NoError(t, err)
		}
		require.Equal(t, types[3] == run.TimerSet, one.State() == timer.StatePending)
		require.Equal(t, types[3] == run.TimerSet, one.Last().At.Unix() == 2003)
	})
}

func TestTheLetterOfAWebhookKeepsItsID(t *testing.T) {
	for id, kept := range map[string]bool{"push:1": true, "another": false} {
		pending := timer.Timer{Key: "push:1"}
		pending.Apply(&run.TimerRequest{Type: run.TimerSet, ID: id, At: noon()}, noon())
		letter := pending.Letter("a", "s1", nil, noon())
		require.Equal(t, kept, strings.Contains(string(letter.Value), `"id":"push:1"`), "%s", letter.Value)
	}
}
