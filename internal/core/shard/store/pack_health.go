package store

import (
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// health packs Owed, Stall and Watch. Most jobs have none of them.
func (p *packer) health(st *jobstate.JobState) {
	p.flags(st.Owed != nil, st.Stall != nil, st.Watch != nil)
	if st.Owed != nil {
		p.owed(st.Owed)
	}
	if st.Stall != nil {
		p.stall(st.Stall)
	}
	if st.Watch != nil {
		p.watch(st.Watch)
		p.deadlines(st.Watch)
	}
}

func (u *unpacker) health(st *jobstate.JobState) {
	var hasOwed, hasStall, hasWatch bool
	u.flags(&hasOwed, &hasStall, &hasWatch)
	if hasOwed {
		st.Owed = u.owed()
	}
	if hasStall {
		st.Stall = u.stall()
	}
	if hasWatch {
		st.Watch = u.watch()
		u.deadlines(st.Watch)
	}
}

func (p *packer) owed(o *jobstate.Owed) {
	p.text(o.Reason)
	p.text(o.Dependency)
	p.time(o.Excused)
	p.time(o.Resumed)
	p.int(int64(len(o.Dropped)))
	for _, d := range o.Dropped {
		p.time(d.Due)
		p.time(d.At)
	}
}

func (u *unpacker) owed() *jobstate.Owed {
	o := &jobstate.Owed{Reason: u.text(), Dependency: u.text(), Excused: u.time(), Resumed: u.time()}
	for range u.int() {
		o.Dropped = append(o.Dropped, jobstate.Dropped{Due: u.time(), At: u.time()})
	}
	return o
}

func (p *packer) stall(s *jobstate.Stall) {
	p.time(s.Since)
	p.id(s.Run)
	p.time(s.Due)
	p.text(s.Host)
	p.int(int64(s.Attempt))
	p.bool(s.Running)
	p.text(s.Reason)
	p.text(s.Dependency)
	p.id(s.DependencyRun)
}

func (u *unpacker) stall() *jobstate.Stall {
	return &jobstate.Stall{
		Since: u.time(), Run: u.id(), Due: u.time(), Host: u.text(), Attempt: int(u.int()), Running: u.bool(),
		Reason: u.text(), Dependency: u.text(), DependencyRun: u.id(),
	}
}

func (p *packer) deadlines(w *jobstate.Watch) {
	p.time(w.ExpectFrom)
	p.time(w.DoneByFrom)
	p.int(int64(len(w.Stops)))
	for _, stop := range w.Stops {
		p.time(stop.From)
		p.time(stop.To)
		p.time(stop.NextDue)
		p.time(stop.Grace)
	}
	p.int(int64(len(w.Excused)))
	for _, r := range w.Excused {
		p.time(r.From)
		p.time(r.To)
	}
	p.int(int64(len(w.Overdue)))
	for _, d := range w.Overdue {
		p.text(string(d.When))
		p.time(d.Until)
		p.time(d.Due)
		p.time(d.Success)
		p.text(d.Host)
		p.text(d.Cluster)
	}
}

func (u *unpacker) deadlines(w *jobstate.Watch) {
	w.ExpectFrom, w.DoneByFrom = u.time(), u.time()
	for range u.int() {
		w.Stops = append(w.Stops, jobstate.Stop{From: u.time(), To: u.time(), NextDue: u.time(), Grace: u.time()})
	}
	for range u.int() {
		w.Excused = append(w.Excused, run.Range{From: u.time(), To: u.time()})
	}
	for range u.int() {
		d := jobstate.Deadline{When: job.When(u.text()), Until: u.time(), Due: u.time(), Success: u.time(), Host: u.text(), Cluster: u.text()}
		w.Overdue = append(w.Overdue, d)
	}
}

func (p *packer) watch(w *jobstate.Watch) {
	p.time(w.Since)
	p.time(w.Success)
	p.time(w.SuccessDue)
	p.int(int64(w.Failures))
	p.int(int64(w.FailuresBeforeResume))
	p.int(int64(w.Skips))
	p.time(w.SkipsFrom)
	p.time(w.NotDone)
	p.time(w.NoSuccess)
	p.time(w.NothingOwed)
	p.time(w.FailingSince)
	p.int(int64(len(w.Open)))
	for _, o := range w.Open {
		p.text(o.ID)
		p.text(string(o.When))
		p.time(o.Since)
		p.texts(o.To)
		p.int(int64(len(o.Sent)))
		for _, sent := range o.Sent {
			p.text(sent.About)
			p.int(int64(sent.LateAfter))
			p.texts(sent.To)
		}
	}
	p.int(int64(len(w.Held)))
	for _, h := range w.Held {
		p.int(int64(h.Rule))
		p.text(string(h.When))
		p.time(h.At)
		p.int(int64(h.Count))
	}
}

func (u *unpacker) watch() *jobstate.Watch {
	w := &jobstate.Watch{
		Since: u.time(), Success: u.time(), SuccessDue: u.time(), Failures: int(u.int()), FailuresBeforeResume: int(u.int()),
		Skips: int(u.int()), SkipsFrom: u.time(), NotDone: u.time(), NoSuccess: u.time(), NothingOwed: u.time(),
		FailingSince: u.time(),
	}
	if n := u.int(); n > 0 {
		w.Open = make([]jobstate.Incident, n)
		for i := range w.Open {
			o := jobstate.Incident{ID: u.text(), When: job.When(u.text()), Since: u.time(), To: u.texts()}
			for range u.int() {
				o.Sent = append(o.Sent, jobstate.SentNotice{About: u.text(), LateAfter: time.Duration(u.int()), To: u.texts()})
			}
			w.Open[i] = o
		}
	}
	if n := u.int(); n > 0 {
		w.Held = make([]jobstate.Throttle, n)
		for i := range w.Held {
			w.Held[i] = jobstate.Throttle{Rule: int(u.int()), When: job.When(u.text()), At: u.time(), Count: int(u.int())}
		}
	}
	return w
}
