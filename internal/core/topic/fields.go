package topic

import (
	"cmp"
	"fmt"
	"math"
	"reflect"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The bounds of every field, by JSON name. A job's definition is only checked
// for values that no definition can have; job.Validate does the rest, with
// messages for people.

func (b *bounds) jobRecord(j *Job) {
	b.instant("applied_at", j.AppliedAt)
	b.text("applied_by", j.AppliedBy, maxWho)
	b.unknown(j.Unknown)
	b.definition(&j.Job)
}

func (b *bounds) definition(j *job.Job) {
	b.declared("job.", b.table.Of(j))
	b.unknown(j.Unknown)
}

// declared checks the fields of a job, or of a part of one, by their types and declarations.
func (b *bounds) declared(prefix string, g job.Group) {
	for f := range g.Fields {
		if b.err != nil {
			return
		}
		if f.IsZero() {
			continue
		}
		b.value(&f)
		for _, part := range f.Groups() {
			b.declared(f.Name+".", part)
		}
		if b.err != nil {
			b.err = fmt.Errorf("%s%w", prefix, b.err)
		}
	}
}

// value checks the value of a declared field, except for its parts.
func (b *bounds) value(f *job.Field) {
	v, key, text := f.Elem(), f.Key(), job.MaxRecord
	if f.Words() != nil || f.MaxEntry > 0 {
		text = max(maxWord, f.MaxEntry)
	}
	switch value := f.Value.(type) {
	case *time.Time:
		b.instant(key, *value)
	case *time.Duration:
		b.duration(key, *value)
	case *job.Size:
		b.count(key, int64(*value))
	case *float64:
		b.factor(key, *value)
	case *map[string]string:
		b.variables(key, *value)
	case *job.Params:
		b.length(key, len(*value), maxParams)
		for name := range *value {
			b.word(key, name)
		}
	case *[]int:
		for _, n := range *value {
			b.number(key, int64(n), -maxSmall, maxSmall)
		}
	case *int:
		if f.Max > maxSmall {
			b.number(key, int64(*value), 0, int64(f.Max))
		} else {
			b.number(key, int64(*value), -maxSmall, maxSmall)
		}
	}
	if v.Kind() == reflect.String {
		b.text(key, v.String(), cmp.Or(f.RecordLimit, text))
	} else if v.Kind() == reflect.Slice {
		b.length(key, v.Len(), cmp.Or(f.RecordLimit, job.MaxArgs))
		for i := 0; i < v.Len() && v.Index(i).Kind() == reflect.String; i++ {
			b.text(key, v.Index(i).String(), text)
		}
	}
}

func (b *bounds) targets(field string, names []string) {
	b.length(field, len(names), maxTargets)
	for _, name := range names {
		b.word(field, name)
	}
}

func (b *bounds) run(r *run.Run) {
	b.id("run", string(r.ID))
	b.text("job", r.Job, job.MaxName)
	b.text("cluster", r.Cluster, job.MaxCluster)
	b.instant("due", r.Due)
	b.number("due_offset_ms", int64(r.DueOffset), int64(-24*time.Hour), int64(24*time.Hour))
	b.instant("not_before", r.NotBefore)
	b.instant("staged_at", r.StagedAt)
	b.instant("deadline", r.Deadline)
	b.small("attempt", r.Attempt)
	b.count("fence", r.Fence)
	b.word("trigger", string(r.Trigger))
	b.small("hops", r.Hops)
	b.small("takeovers", r.Takeovers)
	b.text("stop", r.Stop, maxReason)
	b.params("param_values", r.ParamValues)
	b.partition("shard", r.Shard)
	b.declared("", &r.Action)
	b.number("timeout_ms", int64(r.Timeout), 0, int64(job.MaxDuration))
	b.word("on_lost", string(r.OnLost))
	b.word("on_worker_exit", string(r.OnWorkerExit))
	b.text("signature", r.Signature, job.MaxSignature)
	b.inputs("inputs", r.Inputs)
	b.text("host", r.Host, maxWho)
	b.text("timer_key", r.TimerKey, run.MaxTimerKey)
	b.count("lock_fence", r.LockFence)
	b.variables("labels", r.Labels)
	b.variables("unsigned_labels", r.UnsignedLabels)
	b.unknown(r.Unknown)
}

func (b *bounds) event(e *run.Event) {
	b.word("type", string(e.Type))
	b.text("job", e.Job, job.MaxName)
	b.id("run", string(e.Run))
	b.text("cluster", e.Cluster, job.MaxCluster)
	b.instant("due", e.Due)
	b.small("attempt", e.Attempt)
	b.count("fence", e.Fence)
	b.instant("at", e.At)
	b.text("by", e.By, maxWho)
	b.count("incarnation", e.Incarnation)
	b.count("beat", e.Heartbeat)
	b.count("claim", e.Claim)
	b.word("trigger", string(e.Trigger))
	b.word("missed_by", string(e.MissedBy))
	b.instant("not_before", e.NotBefore)
	b.small("hops", e.Hops)
	b.text("reason", e.Reason, maxReason)
	b.instant("through", e.Through)
	b.count("count", int64(e.Count))
	if t := e.Timing; t != nil {
		b.inherited(&run.Inherited{Timing: *t})
	}
	b.word("state", string(e.State))
	b.outcome(e.Outcome)
	b.word("version", e.Version)
	b.length("env_names", len(e.EnvNames), run.MaxOwnEnvNames)
	for _, name := range e.EnvNames {
		b.text("env_names", name, run.MaxOwnEnv)
	}
	b.params("params", e.Params)
	b.text("backfill", e.Backfill, maxWho)
	if e.Progress != nil {
		b.progress(e.Progress)
	}
	b.text("asked_by", e.AskedBy, maxWho)
	b.text("request", e.Request, maxWho)
	b.word("request_type", string(e.RequestType))
	b.id("original", string(e.Original))
	b.instant("until", e.Until)
	b.needStatus(e.Need)
	b.text("timer_key", e.TimerKey, run.MaxTimerKey)
	b.id("parent", string(e.Parent))
	b.text("host", e.Host, maxWho)
	b.hosts("hosts", e.Hosts)
	b.hostResults(e.HostResults)
	b.signal(e.Signal)
	b.count("step", e.Step)
	b.count("read", e.Read)
	b.unknown(e.Unknown)
}

// outcome has wide bounds for values that a job does not limit: a command may
// use many processors for a year.
func (b *bounds) outcome(o *run.Outcome) {
	if o == nil {
		return
	}
	b.word("outcome.state", string(o.State))
	b.number("outcome.exit_code", int64(o.ExitCode), -maxExit, maxExit)
	b.word("outcome.signal", o.Signal)
	b.word("outcome.status", o.Status)
	b.text("outcome.start_failure", o.StartFailure, maxText)
	b.text("outcome.killed", o.Killed, maxText)
	b.text("outcome.reason", o.Reason, maxText)
	b.number("outcome.retry_after_ms", int64(o.RetryAfter), 0, int64(job.MaxDuration))
	b.instant("outcome.started_at", o.StartedAt)
	b.instant("outcome.ended_at", o.EndedAt)
	b.count("outcome.cpu_ms", int64(o.CPUTime))
	b.count("outcome.peak_memory_bytes", o.PeakMemoryBytes)
	b.count("outcome.output_bytes", o.OutputBytes)
	b.count("outcome.output_cut_bytes", o.OutputCutBytes)
	b.text("outcome.tail", o.Tail, maxTail)
	b.text("outcome.stderr_line", o.StderrLine, maxText)
	b.outputs("outcome.outputs", o.Outputs)
}

func (b *bounds) request(r *run.Request) {
	b.word("type", string(r.Type))
	b.text("id", r.ID, maxWho)
	b.text("job", r.Job, job.MaxName)
	b.instant("at", r.At)
	b.text("by", r.By, maxWho)
	b.id("run", string(r.Run))
	b.instant("due", r.Due)
	b.instant("until", r.Until)
	b.text("cluster", r.Cluster, job.MaxCluster)
	b.ownEnv("env", r.Env)
	b.params("params", r.Params)
	if r.Definition != nil {
		b.definition(r.Definition)
	}
	b.instant("from", r.From)
	b.instant("to", r.To)
	b.ranges("ranges", r.Ranges)
	b.ranges("not_due", r.NotDue)
	b.chain(r.Chain)
	b.known(r.Known)
	b.timerRequest(r.Timer)
	b.text("timer_key", r.TimerKey, run.MaxTimerKey)
	b.hosts("hosts", r.Hosts)
	b.outputs("outputs", r.Outputs)
	b.number("parallel", int64(r.Parallel), 0, run.MaxParallel)
	b.text("backfill", r.Backfill, maxWho)
	b.text("repair", r.Repair, maxWho)
	b.unknown(r.Unknown)
}

// ownEnv checks the variables that a request sets for one run.
func (b *bounds) ownEnv(field string, values map[string]string) {
	b.pairs(field, values, run.MaxOwnEnvNames, run.MaxOwnEnv)
}

// params checks the values of a run's parameters.
func (b *bounds) params(field string, values map[string]string) {
	b.pairs(field, values, job.MaxParams, job.MaxParamBytes)
}

// pairs checks the number of entries in a map, and the bytes of its keys and values.
func (b *bounds) pairs(field string, values map[string]string, entries, bytes int) {
	b.length(field, len(values), entries)
	n := 0
	for name, value := range values {
		n += len(name) + len(value)
	}
	if n > bytes {
		b.fail("%s takes %d bytes; the limit is %d", field, n, bytes)
	}
}

func (b *bounds) ranges(field string, all []run.Range) {
	b.length(field, len(all), run.MaxRanges)
	for _, r := range all {
		b.instant(field+".from", r.From)
		b.instant(field+".to", r.To)
	}
}

func (b *bounds) progress(p *run.Progress) {
	b.text("progress.id", p.ID, maxWho)
	b.text("progress.by", p.By, maxWho)
	b.instant("progress.at", p.At)
	b.instant("progress.from", p.From)
	b.instant("progress.to", p.To)
	b.number("progress.parallel", int64(p.Parallel), 0, run.MaxParallel)
	b.params("progress.params", p.Params)
	b.chain(p.Chain)
	b.word("progress.phase", string(p.Phase))
	b.instant("progress.through", p.Through)
	b.count("progress.begun", int64(p.Begun))
	b.count("progress.succeeded", int64(p.Succeeded))
	b.count("progress.failed", int64(p.Failed))
	b.count("progress.other", int64(p.Other))
}

func (b *bounds) notice(n *run.Notice) {
	b.word("type", string(n.Type))
	b.id("id", n.ID)
	b.text("job", n.Job, job.MaxName)
	b.text("cluster", n.Cluster, job.MaxCluster)
	b.instant("at", n.At)
	b.text("by", n.By, maxWho)
	b.word("when", string(n.When))
	b.id("incident", n.Incident)
	b.id("repeats", n.Repeats)
	b.length("closes", len(n.Closes), maxNotify)
	for _, incident := range n.Closes {
		b.id("closes", incident)
	}
	b.targets("to", n.To)
	b.targets("resolve", n.Resolve)
	b.targets("muted", n.Muted)
	b.id("run", string(n.Run))
	b.instant("due", n.Due)
	b.word("trigger", string(n.Trigger))
	b.small("attempt", n.Attempt)
	b.word("state", string(n.State))
	b.text("reason", n.Reason, maxReason)
	b.outcome(n.Outcome)
	b.text("timer_key", n.TimerKey, run.MaxTimerKey)
	b.jobNames("holds_up", n.HoldsUp, job.MaxDependants)
	b.failure(n.Failure)
	b.text("host", n.Host, maxWho)
	b.count("count", int64(n.Count))
	b.instant("since", n.Since)
	b.instant("until", n.Until)
	b.instant("expected", n.Expected)
	b.count("held", int64(n.Held))
	b.word("target", n.Target)
	b.small("attempts", n.Attempts)
	b.text("error", n.Error, maxText)
	b.unknown(n.Unknown)
}

func (b *bounds) control(c *run.Control) {
	b.word("type", string(c.Type))
	b.instant("at", c.At)
	b.text("reason", c.Reason, maxReason)
	b.id("run", string(c.Run))
	b.count("fence", c.Fence)
	b.text("cluster", c.Cluster, job.MaxCluster)
	b.count("free_slots", int64(c.FreeSlots))
	b.count("free_retry_slots", int64(c.FreeRetrySlots))
	b.count("free_heavy_slots", int64(c.FreeHeavySlots))
	b.count("free_call_slots", int64(c.FreeCallSlots))
	b.text("member", c.Member, maxWho)
	b.count("incarnation", c.Incarnation)
	b.unknown(c.Unknown)
}

// deadLetter accepts records of any length, because earlier releases copied the
// whole unreadable record.
func (b *bounds) deadLetter(d *run.DeadLetter) {
	b.instant("at", d.At)
	b.text("by", d.By, maxWho)
	b.text("reason", d.Reason, maxText)
	if d.Run != nil {
		b.run(d.Run)
	}
	b.outcome(d.Outcome)
	b.text("topic", d.Topic, maxWho)
	b.partition("partition", d.Partition)
	b.count("offset", d.Offset)
	b.length("key", len(d.Key), MaxRecord)
	b.length("value", len(d.Value), MaxRecord)
	b.count("key_bytes", int64(d.KeyBytes))
	b.count("value_bytes", int64(d.ValueBytes))
	if d.Closes != nil {
		b.instant("closes.written", d.Closes.Written)
		b.text("closes.digest", d.Closes.Digest, maxWho)
	}
	b.unknown(d.Unknown)
}

func (b *bounds) output(o *run.Output) {
	b.id("run", string(o.Run))
	b.small("attempt", o.Attempt)
	b.count("fence", o.Fence)
	b.count("seq", int64(o.Seq))
	b.instant("at", o.At)
	b.word("stream", o.Stream)
	b.length("data", len(o.Data), maxChunk)
	b.count("cut_bytes", o.CutBytes)
	b.unknown(o.Unknown)
}

// maxExecutors bounds the kinds that a worker offers.
const maxExecutors = 100

func (b *bounds) heartbeat(m *member.Heartbeat) {
	b.text("id", m.ID, maxWho)
	b.word("role", string(m.Role))
	b.count("incarnation", m.Incarnation)
	b.number("seq", m.Seq, 0, math.MaxInt64) // a last heartbeat may have the highest number
	b.instant("at", m.At)
	b.text("host", m.Host, maxWho)
	b.text("version", m.Version, maxWho)
	b.instant("started_at", m.StartedAt)
	b.word("zones", m.Zones)
	b.small("reads", m.Reads)
	b.small("lanes", m.Lanes)
	b.partitions("shards", m.Shards)
	b.length("drains", len(m.Drains), member.MaxDrains)
	for _, d := range m.Drains {
		b.text("drains.worker", d.Worker, maxWho)
		b.text("drains.cluster", d.Cluster, job.MaxCluster)
		b.instant("drains.since", d.Since)
		b.count("drains.running", int64(d.Running))
	}
	b.instant("broker_time", m.BrokerTime)
	b.count("clock_wait.jobs", int64(m.ClockWait.Jobs))
	b.instant("clock_wait.until", m.ClockWait.Until)
	b.loss(m.Loss)
	if j := m.ClockJump; j != nil {
		b.instant("clock_jump.from", j.From)
		b.instant("clock_jump.to", j.To)
	}
	b.length("late_starts", len(m.LateStarts), member.MaxLateStarts)
	for _, s := range m.LateStarts {
		b.text("late_starts.job", s.Job, maxWho)
		b.text("late_starts.run", string(s.Run), maxWho)
		b.instant("late_starts.due", s.Due)
	}
	b.text("cluster", m.Cluster, job.MaxCluster)
	b.kinds("executors", m.Executors)
	b.pairs("unhealthy", m.Unhealthy, maxExecutors, maxExecutors*member.MaxHealthText)
	b.kinds("call_executors", m.CallExecutors)
	b.pairs("labels", m.Labels, job.MaxWorkerLabels, job.MaxWorkerLabels*2*job.MaxLabel)
	b.length("isolations", len(m.Isolations), maxNotify)
	for _, i := range m.Isolations {
		b.word("isolations", string(i))
	}
	b.slots("runs", m.Runs)
	b.slots("retries", m.Retries)
	b.slots("heavy", m.Heavy)
	b.slots("calls", m.Calls)
	b.keys("held", m.Held)
	b.keys("started", m.Started)
	b.count("unlisted", int64(m.Unlisted))
	b.claims(&m.Claims)
	b.count("ended_from", m.EndedFrom)
	b.length("previous", len(m.Previous), member.MaxPrevious)
	for _, a := range m.Previous {
		b.count("previous.incarnation", a.Incarnation)
		b.count("previous.seq", a.Seq)
		b.count("previous.after", a.After)
		b.count("previous.quiet_through", a.QuietThrough)
		b.rows("previous.announced", a.Starts)
	}
	b.length("closed", len(m.Closed), MaxListed)
	for _, c := range m.Closed {
		b.text("closed.cluster", c.Cluster, job.MaxCluster)
		b.word("closed.reason", c.Reason)
	}
	b.count("closed_more", int64(m.ClosedMore))
	b.jobFiles(m.JobFiles)
	b.unknown(m.Unknown)
}

func (b *bounds) kinds(field string, kinds []job.Kind) {
	b.length(field, len(kinds), maxExecutors)
	for _, kind := range kinds {
		b.word(field, string(kind))
	}
}

func (b *bounds) jobFiles(f *member.JobFiles) {
	if f == nil {
		return
	}
	b.text("job_files.path", f.Path, member.MaxFilePath)
	b.word("job_files.reason", string(f.Reason))
	b.length("job_files.errors", len(f.Errors), member.MaxFileErrors)
	for _, e := range f.Errors {
		b.text("job_files.errors.file", e.File, member.MaxFilePath)
		b.count("job_files.errors.line", int64(e.Line))
		b.count("job_files.errors.column", int64(e.Column))
	}
	b.count("job_files.more", int64(f.More))
}

func (b *bounds) slots(field string, s member.Slots) {
	b.count(field, int64(s.Total))
	b.count(field, int64(s.Free))
	b.count(field, int64(s.Unused))
	b.count(field, s.LastStart)
	b.count(field, s.Turnover)
	b.partitions(field, s.Partitions)
}

func (b *bounds) keys(field string, keys []string) {
	b.length(field, len(keys), maxHeld)
	for _, key := range keys {
		b.plain(field, key, maxKey)
	}
}

func (b *bounds) claims(c *run.Claims) {
	b.count("claims.last", c.Last)
	b.rows("claims.held", c.Held)
	b.rows("claims.started", c.Started)
	b.rows("claims.announced", c.Announced)
	b.count("claims.unlisted", int64(c.Unlisted))
}

// rows checks that the rows are in order, because they are searched without
// sorting.
func (b *bounds) rows(field string, rows []run.Row) {
	b.length(field, len(rows), maxHeld)
	before := int64(0)
	for _, r := range rows {
		if r[0] <= before || r[1] < r[0] {
			b.fail("%s has the range %v after %d; ranges must ascend, and each needs a first and a last number", field, r, before)
			return
		}
		b.count(field, r[1])
		before = r[1]
	}
}
