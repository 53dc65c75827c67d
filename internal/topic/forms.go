package topic

import (
	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/shard"
)

// The forms of the records that come by the million: runs and events, and the jobs and states
// that a new owner loads. Each lists the usual fields in the order of their declaration, and
// names the others as unusual.

func (f *form) run(r *run.Run) {
	f.unusual(r.Resources != job.Resources{} || len(r.Unknown) > 0)
	f.open('{')
	number(f, "v", &r.V, always)
	text(f, "run", &r.ID, always)
	text(f, "job", &r.Job, always)
	text(f, "cluster", &r.Cluster, always)
	f.instant("due", &r.Due, always)
	f.instant("not_before", &r.NotBefore, always)
	f.instant("staged_at", &r.StagedAt, always)
	f.instant("deadline", &r.Deadline, unlessZero)
	number(f, "attempt", &r.Attempt, always)
	number(f, "fence", &r.Fence, always)
	text(f, "trigger", &r.Trigger, always)
	number(f, "hops", &r.Hops, unlessZero)
	number(f, "shard", &r.Shard, always)
	f.command(&r.Command)
	text(f, "stdin", &r.Stdin, unlessZero)
	f.variables("env", &r.Env)
	text(f, "working_dir", &r.WorkingDir, unlessZero)
	f.flag("linger", &r.Linger)
	text(f, "user", &r.User, unlessZero)
	f.variables("secrets", &r.Secrets)
	text(f, "isolation", &r.Isolation, unlessZero)
	text(f, "image", &r.Image, unlessZero)
	text(f, "class", &r.Class, unlessZero)
	f.duration("timeout_ms", &r.Timeout)
	text(f, "on_lost", &r.OnLost, always)
	text(f, "on_worker_exit", &r.OnWorkerExit, unlessZero)
	text(f, "signature", &r.Signature, unlessZero)
	f.variables("labels", &r.Labels)
	f.close('}')
}

func (f *form) event(e *run.Event) {
	f.unusual(len(e.EnvNames)+len(e.AskedBy)+len(e.Unknown) > 0 || e.Progress != nil || e.Adopts)
	f.open('{')
	number(f, "v", &e.V, always)
	text(f, "type", &e.Type, always)
	text(f, "job", &e.Job, always)
	text(f, "run", &e.Run, unlessZero)
	text(f, "cluster", &e.Cluster, unlessZero)
	f.instant("due", &e.Due, unlessZero)
	number(f, "attempt", &e.Attempt, unlessZero)
	number(f, "fence", &e.Fence, unlessZero)
	f.instant("at", &e.At, always)
	text(f, "by", &e.By, unlessZero)
	number(f, "incarnation", &e.Incarnation, unlessZero)
	number(f, "beat", &e.Beat, unlessZero)
	number(f, "claim", &e.Claim, unlessZero)
	f.flag("confirm", &e.Confirm)
	text(f, "trigger", &e.Trigger, unlessZero)
	f.instant("not_before", &e.NotBefore, unlessZero)
	number(f, "hops", &e.Hops, unlessZero)
	text(f, "reason", &e.Reason, unlessZero)
	f.instant("through", &e.Through, unlessZero)
	number(f, "count", &e.Count, unlessZero)
	text(f, "state", &e.State, unlessZero)
	if f.has("outcome", e.Outcome != nil) {
		if f.reading {
			e.Outcome = &run.Outcome{}
		}
		f.outcome(e.Outcome)
	}
	text(f, "version", &e.Version, unlessZero)
	text(f, "backfill", &e.Backfill, unlessZero)
	number(f, "step", &e.Step, unlessZero)
	number(f, "read", &e.Read, unlessZero)
	f.close('}')
}

func (f *form) outcome(o *run.Outcome) {
	f.open('{')
	text(f, "state", &o.State, always)
	number(f, "exit_code", &o.ExitCode, always)
	text(f, "signal", &o.Signal, unlessZero)
	text(f, "start_failure", &o.StartFailure, unlessZero)
	text(f, "reason", &o.Reason, unlessZero)
	f.instant("started_at", &o.StartedAt, unlessZero)
	f.instant("ended_at", &o.EndedAt, unlessZero)
	f.duration("cpu_ms", &o.CPUTime)
	number(f, "peak_memory_bytes", &o.PeakMemoryBytes, unlessZero)
	number(f, "output_bytes", &o.OutputBytes, unlessZero)
	number(f, "output_cut_bytes", &o.OutputCutBytes, unlessZero)
	text(f, "tail", &o.Tail, unlessZero)
	f.close('}')
}

func (f *form) state(st *shard.JobState) {
	f.unusual(len(st.Deferred)+len(st.Backfills)+len(st.Seen)+len(st.Requests)+len(st.Unknown) > 0 || st.Watch != nil)
	f.open('{')
	number(f, "v", &st.V, always)
	text(f, "job", &st.Job, always)
	text(f, "version", &st.Version, unlessZero)
	f.instant("through", &st.Through, unlessZero)
	f.flag("paused", &st.Paused)
	number(f, "fence", &st.Fence, unlessZero)
	for i := 0; element(f, "active", &st.Active, i); i++ {
		f.active(&st.Active[i])
	}
	for i := 0; element(f, "recent", &st.Recent, i); i++ {
		f.summary(&st.Recent[i])
	}
	number(f, "step", &st.Step, unlessZero)
	number(f, "read", &st.Read, unlessZero)
	f.close('}')
}

func (f *form) active(a *shard.Active) {
	f.unusual(a.Recall+a.Cancel+a.Backfill != "" || a.Yields || a.Long || a.Late != 0 || a.Own != nil)
	f.open('{')
	text(f, "run", &a.ID, always)
	f.instant("due", &a.Due, always)
	f.instant("not_before", &a.NotBefore, always)
	text(f, "trigger", &a.Trigger, always)
	number(f, "attempt", &a.Attempt, always)
	number(f, "fence", &a.Fence, unlessZero)
	number(f, "hops", &a.Hops, unlessZero)
	text(f, "state", &a.State, always)
	text(f, "cluster", &a.Cluster, always)
	f.instant("staged", &a.Staged, unlessZero)
	text(f, "waits", &a.Waits, unlessZero)
	text(f, "holder", &a.Holder, unlessZero)
	number(f, "incarnation", &a.Incarnation, unlessZero)
	number(f, "beat", &a.Beat, unlessZero)
	number(f, "claim", &a.Claim, unlessZero)
	f.instant("started", &a.Started, unlessZero)
	f.close('}')
}

func (f *form) summary(s *shard.Summary) {
	f.open('{')
	text(f, "run", &s.ID, always)
	f.instant("due", &s.Due, always)
	text(f, "state", &s.State, always)
	number(f, "attempts", &s.Attempts, always)
	f.instant("ended_at", &s.EndedAt, always)
	f.duration("took_ms", &s.Took)
	f.close('}')
}

// job only reads, because few jobs are written at a time. It gives up at any field that it does
// not list.
func (f *form) job(record *Job) {
	j := &record.Job
	f.open('{')
	number(f, "v", &record.V, always)
	f.instant("applied_at", &record.AppliedAt, unlessZero)
	text(f, "applied_by", &record.AppliedBy, unlessZero)
	f.unusual(!f.has("job", true))
	f.open('{')
	text(f, "name", &j.Name, always)
	text(f, "description", &j.Description, unlessZero)
	text(f, "schedule", &j.Schedule, unlessZero)
	f.flag("seconds", &j.Seconds)
	text(f, "timezone", &j.Timezone, unlessZero)
	text(f, "cluster", &j.Cluster, always)
	f.command(&j.Command)
	f.variables("env", &j.Env)
	text(f, "user", &j.User, unlessZero)
	text(f, "working_dir", &j.WorkingDir, unlessZero)
	f.flag("linger", &j.Linger)
	f.duration("timeout_ms", &j.Timeout)
	number(f, "retries", &j.Retries, unlessZero)
	text(f, "overlap", &j.Overlap, unlessZero)
	f.duration("jitter_ms", &j.Jitter)
	text(f, "on_lost", &j.OnLost, unlessZero)
	f.variables("labels", &j.Labels)
	text(f, "source", &j.Source, unlessZero)
	f.close('}')
	f.close('}')
}
