package belfrytest

import (
	"cmp"
	"maps"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/client"
)

const (
	maxRequests = 1000
	// rememberedIDs is how many changes of a key a repeated request is compared with.
	rememberedIDs = 10
)

type timerID struct{ job, key string }

type timer struct {
	client.Timer

	job string
	ids []string
}

func (f *Fake) changeTimers(r *http.Request) (any, *client.Error) {
	var body struct {
		Requests []client.TimerRequest `json:"requests"`
	}
	name, refusal := f.jobOf(r, &body)
	if refusal == nil {
		refusal = f.jobs[name].checkTimers(body.Requests)
	}
	if refusal != nil {
		return nil, refusal
	}
	var results []client.TimerResult
	for _, request := range body.Requests {
		results = append(results, f.change(name, request))
	}
	return map[string]any{"results": results}, nil
}

func (j Job) checkTimers(requests []client.TimerRequest) *client.Error {
	const invalid = http.StatusUnprocessableEntity
	if len(requests) == 0 || len(requests) > maxRequests {
		return refuse(invalid, "a batch has 1 to %d requests", maxRequests)
	}
	for _, r := range requests {
		sets := r.Type == "set"
		switch {
		case r.Key == "":
			return refuse(invalid, "the key is empty")
		case !sets && r.Type != "cancel":
			return refuse(invalid, "the type is neither set nor cancel")
		case sets && !j.Timers:
			return refuse(invalid, "the job does not accept timers")
		case sets && r.At.IsZero():
			return refuse(invalid, "the timer has no time")
		case j.checkParams(r.Params) != nil:
			return j.checkParams(r.Params)
		}
	}
	return nil
}

// change applies a valid request.
func (f *Fake) change(job string, r client.TimerRequest) client.TimerResult {
	id := timerID{job, r.Key}
	t := cmp.Or(f.timers[id], &timer{job: job})
	result := client.TimerResult{Key: r.Key, Result: t.resultOf(r)}
	switch result.Result {
	case "set", "replaced":
		t.Timer = client.Timer{Key: r.Key, State: "pending", At: r.At, Params: r.Params}
	case "cancelled":
		t.State = "cancelled"
	default:
		result.Run = t.Run
		return result
	}
	t.ids = append(t.ids[max(0, len(t.ids)-rememberedIDs+1):], r.ID)
	f.timers[id] = t
	if f.isDue(t) {
		f.fire(t)
	}
	return result
}

// resultOf returns what a request does to t, which has no state if its key is unknown.
func (t *timer) resultOf(r client.TimerRequest) string {
	sets := r.Type == "set"
	sameFiring := t.State == "fired" && t.At.Equal(r.At) && maps.Equal(t.Params, r.Params)
	switch {
	case slices.Contains(t.ids, r.ID), sets && sameFiring:
		return "repeated"
	case sets && t.State == "pending":
		return "replaced"
	case sets:
		return "set"
	case t.State == "fired":
		return "too_late"
	case t.State == "":
		return "not_found"
	}
	return "cancelled"
}

// isDue reports whether t can fire now. It must be called with the lock held.
func (f *Fake) isDue(t *timer) bool {
	return t.State == "pending" && !t.At.After(f.now()) && !f.jobs[t.job].isPaused() && len(f.jobs[t.job].holds) == 0
}

// fire must be called with the lock held.
func (f *Fake) fire(t *timer) *run {
	r := f.begin(client.Firing{Job: t.job, Key: t.Key, Due: t.At, Params: t.Params})
	t.State, t.Run = "fired", r.id
	return r
}

// fireNext fires the earliest timer that is due, and returns its run. It returns nil if there is none.
func (f *Fake) fireNext() *run {
	f.mu.Lock()
	defer f.mu.Unlock()
	notDue := func(t *timer) bool { return !f.isDue(t) }
	due := slices.DeleteFunc(slices.Collect(maps.Values(f.timers)), notDue)
	if len(due) == 0 {
		return nil
	}
	return f.fire(slices.MinFunc(due, func(a, b *timer) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.job, b.job), cmp.Compare(a.Key, b.Key))
	}))
}

func (f *Fake) getTimer(r *http.Request) (any, *client.Error) {
	name, refusal := f.jobOf(r, nil)
	if refusal != nil {
		return nil, refusal
	}
	var found []client.Timer
	if t := f.timers[timerID{name, r.URL.Query().Get("key")}]; t != nil {
		found = append(found, t.Timer)
	}
	return map[string]any{"timers": found}, nil
}
