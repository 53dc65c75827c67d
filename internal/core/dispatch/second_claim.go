package dispatch

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Two workers can claim the same dispatch. Kafka may commit the first worker's claim and still answer
// with an error. That worker forgets the run, and the next owner of the partition claims it again.
//
// The first claim stays the holder's, and the second worker gets a recall. But a run that is due
// starts before the recall arrives. So the Tracker keeps the second claim until its worker has answered.

// NoteOtherWorker takes a report about a Claimed run from a process other than its holder.
func (t *Tracker) NoteOtherWorker(ev *run.Event) {
	claims := slices.DeleteFunc(t.secondClaims[ev.Key()], func(claim run.Event) bool { return sameProcess(&claim, ev) })
	mayStart := ev.Type == run.EventClaimed && !ev.Confirm && !ev.Adopts
	if mayStart {
		claims = append(claims, *ev)
	}
	t.setSecondClaims(ev.Key(), claims)
}

func (t *Tracker) setSecondClaims(key run.Key, claims []run.Event) {
	if len(claims) == 0 {
		delete(t.secondClaims, key)
		return
	}
	t.secondClaims[key] = claims
}

func sameProcess(a, b *run.Event) bool { return a.By == b.By && a.Incarnation == b.Incarnation }

// JudgeStart judges the announcement of a start of a Claimed run. A worker with a second claim becomes the
// holder. Otherwise its result would not count, and the run would be lost while its command runs.
func (t *Tracker) JudgeStart(starting *run.Event) Verdict {
	i := slices.IndexFunc(t.secondClaims[starting.Key()], func(claim run.Event) bool { return sameProcess(&claim, starting) })
	if i < 0 {
		return Verdict{}
	}
	return Verdict{Do: PassOn, Claim: t.takeSecondClaim(starting.Key(), i)}
}

func (t *Tracker) takeSecondClaim(key run.Key, i int) *run.Event {
	claim := t.secondClaims[key][i]
	t.setSecondClaims(key, slices.Delete(t.secondClaims[key], i, i+1))
	return &claim
}

// SecondClaims returns one of the second claims of each dispatch that has any.
func (t *Tracker) SecondClaims() (claims []run.Event) {
	for _, of := range t.secondClaims {
		claims = append(claims, of[0])
	}
	return claims
}

// ForgetSecondClaims forgets those of a dispatch that has started, ended or been taken back.
func (t *Tracker) ForgetSecondClaims(key run.Key) { delete(t.secondClaims, key) }
