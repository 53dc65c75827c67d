package shard

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Two workers can claim the same dispatch. Kafka may commit the first worker's claim and still answer
// with an error. That worker forgets the run, and the next owner of the partition claims it again.
//
// The first claim stays the holder's, and the second worker gets a recall. But a run that is due
// starts before the recall arrives. So the shard keeps the second claim until its worker has answered.

// secondClaims has the claims of workers other than the holder, for runs that have not started. It is
// not written. A new owner learns of those that it replays.
type secondClaims map[run.Key][]run.Event

// note handles a report that Concerns has refused.
func (c secondClaims) note(st *jobstate.JobState, ev *run.Event) {
	a := st.FindDispatch(ev.Key())
	if a == nil || a.Phase != phase.Claimed {
		return
	}
	key := a.Key()
	c[key] = slices.DeleteFunc(c[key], func(claim run.Event) bool { return sameProcess(&claim, ev) })
	mayStart := ev.Type == run.EventClaimed && !ev.Confirm && !ev.Adopts
	if mayStart {
		c[key] = append(c[key], *ev)
	}
}

func sameProcess(a, b *run.Event) bool { return a.By == b.By && a.Incarnation == b.Incarnation }

// forgetSecondClaims drops the claims of runs that have started, ended or been taken back.
func (s *Shard) forgetSecondClaims() {
	maps.DeleteFunc(s.secondClaims, func(key run.Key, claims []run.Event) bool {
		if len(claims) == 0 {
			return true
		}
		j := s.job(claims[0].Job)
		if j == nil {
			return true
		}
		a := j.st.FindDispatch(key)
		return a == nil || a.Phase != phase.Claimed
	})
}

// followStart makes the worker that announces the start of a its holder, if that worker has the second
// claim. Otherwise its result would not count, and the run would be lost while its command runs.
func (s *Shard) followStart(j *shardJob, a *jobstate.Active, starting *run.Event, now time.Time) {
	i := slices.IndexFunc(s.secondClaims[a.Key()], func(claim run.Event) bool { return sameProcess(&claim, starting) })
	if i < 0 || a.Phase != phase.Claimed {
		return
	}
	s.out.Control = append(s.out.Control, run.Control{
		Type: run.ControlRecall, At: now.UTC(), Cluster: a.Cluster, Member: a.Holder,
		Run: a.ID, Fence: a.Fence, Reason: run.ReasonNotHeld,
	})
	s.passToSecondClaim(j, a, i)
}

// hasSecondClaim reports whether a worker other than the holder may still start a.
func (s *Shard) hasSecondClaim(a *jobstate.Active) bool {
	return a.Phase == phase.Claimed && len(s.secondClaims[a.Key()]) > 0
}

// passToSecondClaim makes the worker of the i-th second claim the holder of a.
func (s *Shard) passToSecondClaim(j *shardJob, a *jobstate.Active, i int) {
	claims := s.secondClaims[a.Key()]
	s.write(j)
	a.HoldBy(&claims[i])
	s.secondClaims[a.Key()] = slices.Delete(claims, i, i+1)
}
