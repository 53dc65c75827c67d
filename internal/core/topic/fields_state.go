package topic

import (
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// The bounds of the records in the state topic.

func (b *bounds) shardRecord(r *ShardRecord) {
	b.partition("shard", r.Shard)
	b.count("jobs_offset", r.Jobs)
	b.count("commands_offset", r.Commands)
	b.count("events_offset", r.Events)
	b.count("replay_offset", r.Replay)
	b.length("aside", len(r.Aside), MaxListed)
	for _, a := range r.Aside {
		b.text("aside.job", a.Job, job.MaxName)
		b.word("aside.reason", a.Reason)
	}
	b.count("aside_more", int64(r.AsideMore))
	b.length("gaps", len(r.Gaps), run.MaxGaps)
	for _, g := range r.Gaps {
		b.instant("gaps.from", g.From)
		b.instant("gaps.to", g.To)
		b.word("gaps.reason", g.Reason)
	}
	b.loss(r.Loss)
	b.text("owner", r.Owner, maxWho)
	b.count("incarnation", r.Incarnation)
	b.instant("at", r.At)
	b.unknown(r.Unknown)
}

func (b *bounds) loss(l member.Loss) {
	b.instant("loss.at", l.At)
	b.instant("loss.due_from", l.DueFrom)
	b.count("loss.runs", int64(l.Runs))
	b.count("loss.requests", l.Requests)
}

// state allows only half of the fences that runs and events may have, because a
// shard counts up from them.
func (b *bounds) state(st *jobstate.JobState) {
	b.text("job", st.Job, job.MaxName)
	b.word("version", st.Version)
	b.instant("through", st.Through)
	b.instant("floor", st.Floor)
	b.instant("clock.caught_up", st.Clock.CaughtUp)
	b.instant("clock.jump.from", st.Clock.Jump.From)
	b.instant("clock.jump.to", st.Clock.Jump.To)
	b.instant("clock.reached", st.Clock.Reached)
	b.periods("clock.unstarted", st.Clock.Unstarted, jobstate.MaxUnstartedPeriods)
	b.periods("clock.reopened", st.Clock.Reopened, jobstate.MaxReopenedPeriods)
	b.instant("rescheduled", st.Rescheduled)
	b.instant("holds.paused_until", st.Holds.PausedUntil)
	b.count("holds.paused_after_failures", int64(st.Holds.PausedAfterFailures))
	b.instant("holds.paused_at", st.Holds.PausedAt)
	b.instant("holds.skip", st.Holds.Skip)
	b.instant("holds.muted_until", st.Holds.MutedUntil)
	b.number("fence", st.Fence, 0, maxCount/2)
	b.length("active", len(st.Active), maxActive)
	for i := range st.Active {
		b.active(&st.Active[i])
	}
	b.length("lost_commands", len(st.LostCommands), jobstate.MaxLostCommands)
	for i := range st.LostCommands {
		b.lostCommand(&st.LostCommands[i])
	}
	b.length("deferred", len(st.Deferred), maxActive)
	for i := range st.Deferred {
		d := &st.Deferred[i]
		b.id("deferred.run", string(d.ID))
		b.instant("deferred.due", d.Due)
		b.instant("deferred.ready", d.Ready)
		b.word("deferred.trigger", string(d.Trigger))
		b.own("deferred.own", d.Override)
		b.duration("deferred.late_ms", d.Late)
	}
	if d := st.Drain; d != nil {
		b.text("drain.cluster", d.Cluster, job.MaxCluster)
		b.instant("drain.since", d.Since)
		b.instant("drain.repeat_at", d.RepeatAt)
	}
	b.links(st.Links)
	b.roster(st.Roster)
	b.lockState(st.Lock)
	b.timerState(st.Timers)
	b.length("recent", len(st.Recent), maxRecent)
	for i := range st.Recent {
		r := &st.Recent[i]
		b.id("recent.run", string(r.ID))
		b.instant("recent.due", r.Due)
		b.word("recent.state", string(r.State))
		b.small("recent.attempts", r.Attempts)
		b.instant("recent.ended_at", r.EndedAt)
		b.duration("recent.took_ms", r.Took)
	}
	b.owed(st.Owed)
	b.stall(st.Stall)
	b.watch(st.Watch)
	b.length("backfills", len(st.Backfills), maxRecent)
	for i := range st.Backfills {
		b.progress(&st.Backfills[i].Progress)
		b.ranges("backfills.ranges", st.Backfills[i].Ranges)
		b.ranges("backfills.not_due", st.Backfills[i].NotDue)
		b.known(st.Backfills[i].Known)
		b.adopted(st.Backfills[i].Adopted)
	}
	b.length("seen", len(st.Seen), maxRequests)
	for i := range st.Seen {
		b.word("seen.id", st.Seen[i].ID)
		b.count("seen.at", st.Seen[i].At)
	}
	b.length("requests", len(st.Requests), maxRequests)
	for _, id := range st.Requests {
		b.text("requests", id, maxText)
	}
	b.count("step", st.Step)
	b.count("read", st.Read)
	b.unknown(st.Unknown)
}

func (b *bounds) lostCommand(c *jobstate.LostCommand) {
	b.id("lost_commands.run", string(c.ID))
	b.count("lost_commands.fence", c.Fence)
	b.instant("lost_commands.due", c.Due)
	b.text("lost_commands.cluster", c.Cluster, job.MaxCluster)
	b.text("lost_commands.host", c.Host, maxWho)
	b.text("lost_commands.holder", c.Holder, maxWho)
	b.count("lost_commands.incarnation", c.Incarnation)
	b.count("lost_commands.claim", c.Claim)
	b.instant("lost_commands.lost_at", c.LostAt)
}

func (b *bounds) active(a *jobstate.Active) {
	b.id("active.run", string(a.ID))
	b.instant("active.due", a.Due)
	b.instant("active.not_before", a.NotBefore)
	b.word("active.trigger", string(a.Trigger))
	b.small("active.attempt", a.Attempt)
	b.number("active.fence", a.Fence, 0, maxCount/2)
	b.small("active.hops", a.Hops)
	b.text("active.cluster", a.Cluster, job.MaxCluster)
	b.instant("active.staged", a.Staged)
	b.instant("active.ready", a.Ready)
	b.instant("active.held_until", a.HeldUntil)
	b.instant("active.stranded", a.Stranded)
	b.text("active.waits", string(a.Reason), maxReason)
	b.text("active.holder", a.Holder, maxWho)
	b.count("active.incarnation", a.Incarnation)
	b.count("active.beat", a.Heartbeat)
	b.count("active.claim", a.Claim)
	b.text("active.recall", a.Recall, maxReason)
	b.text("active.cancel", a.Cancel, maxReason)
	b.text("active.location", a.Location, maxReason)
	b.small("active.takeovers", a.Takeovers)
	b.text("active.stop", a.Stop, maxReason)
	b.text("active.pinned_to", a.PinnedTo, maxWho)
	b.instant("active.silent", a.Silent)
	b.instant("active.started", a.Started)
	b.duration("active.late_ms", a.Late)
	b.text("active.backfill", a.Backfill, maxWho)
	b.duration("active.waited_ms", a.Waited)
	b.id("active.parent", string(a.Parent))
	b.text("active.host", a.Host, maxWho)
	b.fanOut(a.FanOut)
	b.permit(a.Permit)
	b.own("active.own", a.Override)
}

func (b *bounds) owed(o *jobstate.Owed) {
	if o == nil {
		return
	}
	b.length("owed.dropped", len(o.Dropped), maxRecent)
	for _, d := range o.Dropped {
		b.instant("owed.dropped.due", d.Due)
		b.instant("owed.dropped.at", d.At)
	}
	b.text("owed.reason", o.Reason, maxReason)
	b.text("owed.dependency", o.Dependency, job.MaxName)
	b.instant("owed.excused", o.Excused)
	b.instant("owed.resumed", o.Resumed)
}

func (b *bounds) stall(s *jobstate.Stall) {
	if s == nil {
		return
	}
	b.instant("stall.since", s.Since)
	b.id("stall.run", string(s.Run))
	b.instant("stall.due", s.Due)
	b.text("stall.host", s.Host, maxWho)
	b.small("stall.attempt", s.Attempt)
	b.text("stall.reason", s.Reason, maxReason)
	b.text("stall.dependency", s.Dependency, job.MaxName)
	b.id("stall.dependency_run", string(s.DependencyRun))
}

func (b *bounds) deadlines(w *jobstate.Watch) {
	b.instant("watch.expect_from", w.ExpectFrom)
	b.instant("watch.done_by_from", w.DoneByFrom)
	b.length("watch.stops", len(w.Stops), maxNotify)
	for _, stop := range w.Stops {
		b.instant("watch.stops.from", stop.From)
		b.instant("watch.stops.to", stop.To)
		b.instant("watch.stops.next_due", stop.NextDue)
		b.instant("watch.stops.grace", stop.Grace)
	}
	b.ranges("watch.excused", w.Excused)
	b.length("watch.overdue", len(w.Overdue), maxNotify)
	for _, d := range w.Overdue {
		b.word("watch.overdue.when", string(d.When))
		b.instant("watch.overdue.until", d.Until)
		b.instant("watch.overdue.due", d.Due)
		b.instant("watch.overdue.last_success", d.Success)
		b.text("watch.overdue.host", d.Host, maxWho)
		b.text("watch.overdue.cluster", d.Cluster, job.MaxCluster)
	}
}

func (b *bounds) watch(w *jobstate.Watch) {
	if w == nil {
		return
	}
	b.instant("watch.since", w.Since)
	b.instant("watch.success", w.Success)
	b.instant("watch.success_due", w.SuccessDue)
	b.count("watch.failures", int64(w.Failures))
	b.count("watch.failures_before_resume", int64(w.FailuresBeforeResume))
	b.instant("watch.failing_since", w.FailingSince)
	b.count("watch.skips", int64(w.Skips))
	b.instant("watch.skips_from", w.SkipsFrom)
	b.instant("watch.not_done", w.NotDone)
	b.instant("watch.no_success", w.NoSuccess)
	b.instant("watch.nothing_owed", w.NothingOwed)
	b.deadlines(w)
	b.length("watch.recheck", len(w.Recheck), maxNotify)
	for _, rule := range w.Recheck {
		b.small("watch.recheck", rule)
	}
	if muted := w.MutedFailure; muted != nil {
		b.id("watch.muted_failure.run", string(muted.Run))
		b.text("watch.muted_failure.reason", muted.Reason, maxReason)
		b.outcome(muted.Outcome)
	}
	b.length("watch.open", len(w.Open), maxNotify)
	for i := range w.Open {
		b.id("watch.open.id", w.Open[i].ID)
		b.word("watch.open.when", string(w.Open[i].When))
		b.instant("watch.open.since", w.Open[i].Since)
		b.targets("watch.open.to", w.Open[i].To)
		b.length("watch.open.sent", len(w.Open[i].Sent), maxNotify)
		for _, sent := range w.Open[i].Sent {
			b.text("watch.open.sent.about", sent.About, maxReason)
			b.duration("watch.open.sent.late_after_ms", sent.LateAfter)
			b.targets("watch.open.sent.to", sent.To)
		}
	}
	b.length("watch.held", len(w.Held), maxNotify)
	for i := range w.Held {
		b.small("watch.held.rule", w.Held[i].Rule)
		b.word("watch.held.when", string(w.Held[i].When))
		b.instant("watch.held.at", w.Held[i].At)
		b.count("watch.held.count", int64(w.Held[i].Count))
	}
}

func (b *bounds) own(field string, o *jobstate.Override) {
	if o == nil {
		return
	}
	b.ownEnv(field+".env", o.Env)
	b.params(field+".params", o.Params)
	if o.Definition != nil {
		b.definition(o.Definition)
	}
	b.inputs(field+".inputs", o.Inputs)
	b.length(field+".met", len(o.Met), job.MaxNeeds+1)
	for i := range o.Met {
		b.declared(field+".met.", &o.Met[i])
	}
	b.hosts(field+".hosts", o.Hosts)
	b.text(field+".timer_key", o.TimerKey, run.MaxTimerKey)
	b.word(field+".version", o.Version)
}

func (b *bounds) periods(field string, all []jobstate.Period, most int) {
	b.length(field, len(all), most)
	for _, p := range all {
		b.instant(field, p.From)
		b.instant(field, p.To)
		b.instant(field, p.At)
		b.word(field, string(p.Cause))
	}
}
