package jobstate

import (
	"cmp"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/needs"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Seen is a request that was carried out: the hash of its ID, and the time in
// minutes since 1970.
type Seen struct {
	ID string `json:"id" bound:"word"`
	At int64  `json:"at" bound:"count"`
}

// maxRequests and requestsFor limit how many requests of a job are
// remembered, and for how long.
const maxRequests = 1000

const requestsFor = 24 * time.Hour

// Exceeds checks whether the job has room for the last of requests, once the ones before it are carried out. It returns
// the limit that would be exceeded, in words, or "". The sender of a request can thus refuse at once what the shard
// would refuse later.
func (st *JobState) Exceeds(requests []run.Request, now time.Time) string {
	limits, l := needs.DefaultLimits(), cmp.Or(st.Links, &Links{})
	backfills, chains, size := len(st.Backfills), l.NeededChains(now), st.OwnBytes()
	waiting := l.CountWaiting(func(w *Waiting) bool { return !w.MadeByBackfill() })
	exceeded := ""
	for i := range requests {
		r := &requests[i]
		exceeded = ""
		count := func(applies bool, used *int, more, most int, what string) {
			if applies {
				if *used += more; *used > most {
					exceeded = fmt.Sprint(most, " ", what)
				}
			}
		}
		id, due, _ := r.NewRun()
		own := sizeOf(r.Env) + sizeOf(r.Params) + run.KnownBytes(r.Known)
		count(own > 0, &size, own, run.MaxOverrideBytes, "bytes of variables, parameters and outputs in unfinished runs")
		count(r.Type == run.RequestBackfill, &backfills, 1, run.MaxBackfills, "unfinished backfills")
		count(id != "" && r.Chain != nil && l.ChainedAt(due) == nil, &chains, 1, limits.Chains, "unfinished chains")
		count(r.Type == run.RequestRun && len(l.Needs) > 0 && !r.IgnoreNeeds, &waiting, 1, limits.Waiting, "waiting runs")
	}
	return exceeded
}

// Stalls reports whether the backfill b must not begin further runs, because too many runs of backfills are blocked,
// including as many of its own as it may run in parallel. l may be nil.
func (l *Links) Stalls(b *Backfill) bool {
	blocked := l.CountWaiting(func(w *Waiting) bool { return w.Backfill == b.Progress.ID && w.Blocked() })
	return l.Parked() > needs.DefaultLimits().Waiting && blocked >= b.Progress.Parallel
}

// HasSeen reports whether the request was carried out before.
func (st *JobState) HasSeen(request string) bool {
	id := hashed(request)
	return slices.Contains(st.Requests, request) || slices.ContainsFunc(st.Seen, func(s Seen) bool { return s.ID == id })
}

// MarkSeen remembers that the request was carried out, and forgets old ones.
func (st *JobState) MarkSeen(request string, now time.Time) {
	minute := now.Unix() / 60
	st.Seen = slices.DeleteFunc(st.Seen, func(s Seen) bool { return s.At < minute-int64(requestsFor/time.Minute) })
	st.Seen = append(st.Seen, Seen{hashed(request), minute})
	if over := len(st.Seen) - maxRequests; over > 0 {
		st.Seen = slices.Delete(st.Seen, 0, over)
	}
}

// hashed returns 8 bytes of the hash of a request's ID. The sender chooses the
// length of the ID, so storing the ID itself could take much room.
func hashed(request string) string {
	sum := sha256.Sum256([]byte(request))
	return base64.RawURLEncoding.EncodeToString(sum[:8])
}

// ForgetsRequests reports whether Seen is full of recent requests, so that MarkSeen would forget one before its time.
func (st *JobState) ForgetsRequests(now time.Time) bool {
	return len(st.Seen) >= maxRequests && st.Seen[0].At >= now.Add(-requestsFor).Unix()/60
}
