package shard_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
)

// firstFence is the fence from which traces count.
func firstFence() int64 { return midnight().UnixMicro() }

// print writes the decisions of a step in this order: the runs, the events, and
// the messages to workers.
func (p *player) print(effects shard.Effects) {
	for i := range effects.Events {
		p.printFanOut(&effects.Events[i])
	}
	for _, q := range effects.Enqueue {
		p.printEnqueue(q)
	}
	for _, ev := range effects.Events {
		if ev.Type != run.EventEnqueued {
			p.printEvent(ev)
		}
		if ev.MissedBy != "" && p.d.HasArg("report") {
			p.say("counts    as missed (%s)", ev.MissedBy)
		}
		if ev.Original != "" {
			p.say("original  of %s is %s", p.name(ev.Run), p.name(ev.Original))
		}
	}
	for _, ev := range effects.Succeeded {
		p.say("succeeded %s", p.name(ev.Run))
	}
	for _, c := range effects.Control {
		if c.Type == run.ControlCalls {
			p.say("tell      calls in %s", c.Cluster)
			continue
		}
		if c.Type == run.ControlDrain || c.Type == run.ControlUndrain {
			p.say("tell      %s to %s in %s", c.Type, c.Member, c.Cluster)
			continue
		}
		whom := ""
		if c.Member != "" {
			whom = " to " + c.Member
		}
		if c.Type == run.ControlConfirm && c.Incarnation != 1 {
			whom += fmt.Sprint(" life=", c.Incarnation)
		}
		p.say("tell      %s %s fence=%d (%s)%s", c.Type, p.name(c.Run), c.Fence-firstFence(), c.Reason, whom)
	}
	for _, d := range effects.Dead {
		what := string(d.Letter.Key)
		if d.Letter.Run != nil {
			what = p.name(d.Letter.Run.ID)
		}
		p.say("dead      %s %s (%s)", d.Cluster, what, d.Letter.Reason)
	}
	for _, name := range effects.Forget {
		p.say("forget    %s", name)
	}
	for _, n := range effects.Notices {
		p.printNotice(n)
	}
}

// printNotice writes a notice with its targets. An incident is identified by
// the first digits of its ID.
func (p *player) printNotice(n run.Notice) {
	var more []string
	add := func(format string, args ...any) { more = append(more, fmt.Sprintf(format, args...)) }
	if n.Run != "" {
		add("%s", p.name(n.Run))
	}
	if n.Host != "" {
		add("on %s", n.Host)
	}
	if n.State != "" {
		add("%s", n.State)
	}
	if n.Reason != "" {
		add("(%s)", n.Reason)
	}
	if n.Count > 0 {
		add("count=%d", n.Count)
	}
	for _, at := range []struct {
		name string
		at   time.Time
	}{{"since", n.Since}, {"until", n.Until}, {"expected", n.Expected}} {
		if !at.at.IsZero() {
			add("%s=%s", at.name, p.stamp(at.at))
		}
	}
	if n.LockHolder != "" {
		add("holder=%s", n.LockHolder)
	}
	for _, m := range n.Missing {
		add("missing=%s:%s", p.stamp(m.Due), m.Result)
	}
	if n.MissingCut {
		add("and more")
	}
	if len(n.Blocks) > 0 {
		add("holds up %s", strings.Join(n.Blocks, ","))
	}
	if n.Failure != nil {
		add("because of %s", p.name(n.Failure.Run))
	}
	if n.Suppressed > 0 {
		add("held=%d", n.Suppressed)
	}
	if n.Incident != "" {
		add("incident=%.4s", n.Incident)
	}
	for _, id := range n.Closes {
		add("closes=%.4s", id)
	}
	if len(n.Resolve) > 0 {
		add("resolve=%s", strings.Join(n.Resolve, ","))
	}
	if len(n.Muted) > 0 {
		add("muted=%s", strings.Join(n.Muted, ","))
	}
	if n.AfterMute {
		add("after the mute")
	}
	require.False(p.t, p.told[n.ID], "told twice")
	p.told[n.ID] = true
	p.say("notice    %s of %s to %s: %s", n.When, n.Job, strings.Join(n.To, ","), strings.Join(more, " "))
}

func (p *player) printEnqueue(q shard.Enqueue) {
	r := q.Run
	if p.names[r.ID] == "" && r.Trigger == run.TriggerBackfill {
		p.names[r.ID] = r.Job + "~" + p.stamp(r.Due)
	}
	if p.names[r.ID] == "" {
		p.names[r.ID] = r.Job + "@" + p.stamp(r.Due)
	}
	to := "any"
	if q.Partition != placement.AnyPartition {
		to = fmt.Sprint(q.Partition)
	}
	var more []string
	if r.Trigger != run.TriggerSchedule {
		more = append(more, string(r.Trigger))
	}
	if !r.NotBefore.Equal(r.Due) {
		more = append(more, "not before "+p.stamp(r.NotBefore))
	}
	if !r.Deadline.IsZero() {
		more = append(more, "deadline "+p.stamp(r.Deadline))
	}
	if r.LockFence > 0 {
		more = append(more, fmt.Sprintf("permit=%d", r.LockFence%1000))
	}
	if r.Hops > 0 {
		more = append(more, fmt.Sprintf("hops=%d", r.Hops))
	}
	if r.Takeovers > 0 {
		more = append(more, strings.TrimSuffix(fmt.Sprintf("takeovers=%d stop=%s", r.Takeovers, r.Stop), " stop="))
	}
	if len(r.Command) > 0 && r.Command[0] != "true" {
		more = append(more, "command="+r.Command[0])
	}
	for _, name := range slices.Sorted(maps.Keys(r.Env)) {
		if value := r.Env[name]; value != "" && len(value) < 40 {
			more = append(more, name+"="+value)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.ParamValues)) {
		more = append(more, "param "+name+"="+r.ParamValues[name])
	}
	more = append(more, p.describeInputs(&r)...)
	p.say("enqueue   %s attempt=%d fence=%d → %s.%s/%s %s", p.name(r.ID), r.Attempt, r.Fence-firstFence(),
		q.Queue, r.Cluster, to, strings.Join(more, ", "))
}

func (p *player) printEvent(ev run.Event) {
	var more string
	if ev.Request != "" {
		p.say("refused   %s %s of %s (%s)", ev.RequestType, ev.Request, ev.Job, ev.Reason)
		return
	}
	if b := ev.Progress; b != nil {
		if ev.Reason != "" {
			more = " (" + ev.Reason + ")"
		}
		p.say("backfill  %s of %s %s: %d begun, %d succeeded, %d failed, %d other%s",
			b.ID, ev.Job, b.Phase, b.Begun, b.Succeeded, b.Failed, b.Other, more)
		return
	}
	switch {
	case ev.Type == run.EventRetrying:
		more = fmt.Sprintf("attempt=%d %s, next at %s", ev.Attempt, ev.Outcome.State, p.stamp(ev.NotBefore))
	case ev.Type == run.EventEnded, ev.Type == run.EventLost:
		more = string(ev.State)
	case !ev.Through.IsZero():
		more = fmt.Sprintf("through %s, %d times", p.stamp(ev.Through), ev.Count)
	}
	if ev.Reason != "" {
		more += " (" + ev.Reason + ")"
	}
	more += p.describeNeed(ev.Need)
	what := ev.Job + "@" + p.stamp(ev.Due)
	if ev.Backfill != "" && p.names[ev.Run] == "" {
		p.names[ev.Run] = ev.Job + "~" + p.stamp(ev.Due)
	}
	if ev.Run != "" && p.names[ev.Run] != "" {
		what = p.names[ev.Run]
	} else if ev.Run != "" && ev.Run == run.NewID(ev.Job, ev.Due, "") {
		p.names[ev.Run] = what
	}
	p.say("%-9s %s %s", ev.Type, what, strings.TrimSpace(more))
}

// printState writes the state of a job.
func (p *player) printState(name string) {
	st, ok := p.core.State(name)
	if !ok {
		p.say("no state of %s", name)
		return
	}
	p.say("%s: through %s, fence %d, paused %v", name, p.stamp(st.Through), st.Fence-firstFence(), st.Paused)
	for _, a := range st.Active {
		more := ""
		if a.Holder != "" {
			more += " by " + a.Holder
		}
		if a.Recall != "" {
			more += " recalled (" + a.Recall + ")"
		}
		if a.Cancel != "" {
			more += " cancelled (" + a.Cancel + ")"
		}
		p.say("  active   %s attempt=%d %s%s", p.name(a.ID), a.Attempt, a.State(), more)
	}
	for _, d := range st.Deferred {
		p.say("  deferred %s", p.name(d.ID))
	}
	for _, b := range st.Backfills {
		p.say("  backfill %s %s through %s, %d begun", b.Progress.ID, b.Progress.Phase, p.stamp(b.Progress.Through), b.Progress.Begun)
	}
	for _, r := range st.Recent {
		p.say("  recent   %s %s", p.name(r.ID), r.State)
	}
}

func (p *player) name(id run.ID) string {
	if name := p.names[id]; name != "" {
		return name
	}
	return string(id)
}

func (p *player) say(format string, args ...any) {
	line := fmt.Sprintf("%s %s", p.stamp(p.now), fmt.Sprintf(format, args...))
	fmt.Fprintln(&p.trace, strings.TrimRight(line, " "))
}

// stamp formats a time as 00:10:05, or 1d+00:10:05 on another day, with
// fractions of a second if there are any.
func (p *player) stamp(t time.Time) string {
	since := t.UTC().Sub(midnight())
	days := 0
	for since >= 24*time.Hour {
		days++
		since -= 24 * time.Hour
	}
	s := t.UTC().Format("15:04:05.999")
	if days > 0 {
		s = fmt.Sprintf("%dd+%s", days, s)
	}
	return s
}

func duration(t *testing.T, s string) time.Duration {
	d, err := time.ParseDuration(s)
	require.NoError(t, err)
	return d
}

// requeue completes a requeue and names its run. once=N asks for it once, after N
// requeues that were skipped.
func (p *player) requeue(req *run.Request) {
	var due string
	req.Job, due, _ = strings.Cut(strings.Replace(p.subject(), "~", "@", 1), "@")
	req.Run, req.Due = p.runID(p.subject()), p.clock(due)
	req.TimerKey = p.arg("key", "")
	name := req.Job + "!" + req.ID
	if req.Once = p.d.HasArg("once"); req.Once {
		req.ID = run.RequeueID(req.Run, p.number("once"))
		name = fmt.Sprintf("%s!%s/%d", req.Job, due, p.number("once"))
	}
	p.names[run.NewID(req.Job, req.Due, req.ID)] = name
}
