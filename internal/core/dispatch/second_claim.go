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

// NoteOtherWorker is called by the shard for a report about a claimed run that comes from another process than
// its holder. If it is a claim after which that process may start the run unasked, it is kept as a second
// claim. Any other report from that process removes its second claim.
func (t *Tracker) NoteOtherWorker(ev *run.Event) {
	claims := slices.DeleteFunc(t.secondClaims[ev.Key()], func(claim run.Event) bool { return sameProcess(&claim, ev) })
	mayStart := ev.Type == run.EventClaimed && !ev.Confirm && !ev.Adopts
	if mayStart {
		claims = append(claims, *ev)
	}
	t.setSecondClaims(ev.Key(), claims)
}

// setSecondClaims stores the second claims of a dispatch after a change. It deletes the entry if none are
// left, so that the map does not grow.
func (t *Tracker) setSecondClaims(key run.Key, claims []run.Event) {
	if len(claims) == 0 {
		delete(t.secondClaims, key)
		return
	}
	t.secondClaims[key] = claims
}

// sameProcess reports whether two events come from the same incarnation of the same worker. It is used to
// match a report with the claim before it.
func sameProcess(a, b *run.Event) bool { return a.By == b.By && a.Incarnation == b.Incarnation }

// JudgeStart is called by the shard for each `starting` event about a claimed run. If the event's worker has a
// second claim, the verdict is PassOn, which makes it the holder. Otherwise its result would not count, and
// the run would be lost while its command runs. In all other cases the verdict is Keep.
func (t *Tracker) JudgeStart(starting *run.Event) Verdict {
	i := slices.IndexFunc(t.secondClaims[starting.Key()], func(claim run.Event) bool { return sameProcess(&claim, starting) })
	if i < 0 {
		return Verdict{}
	}
	return Verdict{Do: PassOn, Claim: t.takeSecondClaim(starting.Key(), i)}
}

// takeSecondClaim removes and returns the second claim at index i of a dispatch, for a PassOn verdict. That
// claim must exist.
func (t *Tracker) takeSecondClaim(key run.Key, i int) *run.Event {
	claim := t.secondClaims[key][i]
	t.setSecondClaims(key, slices.Delete(t.secondClaims[key], i, i+1))
	return &claim
}

// SecondClaims returns one second claim of each dispatch that has any, in no particular order. The shard goes
// through them with each snapshot, to find those that it can forget.
func (t *Tracker) SecondClaims() (claims []run.Event) {
	for _, of := range t.secondClaims {
		claims = append(claims, of[0])
	}
	return claims
}

// ForgetSecondClaims drops all second claims of a dispatch. The shard calls it when it finds that the run has
// started, ended or been taken back.
func (t *Tracker) ForgetSecondClaims(key run.Key) { delete(t.secondClaims, key) }
