package belfrytest

import (
	"fmt"
	"maps"
	"net/http"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/client"
)

// run is a run of the fake. Its result belongs to the fake's lock.
type run struct {
	id     string
	result client.Result
	ended  chan struct{}
}

func (f *Fake) startRun(r *http.Request) (any, *client.Error) {
	var options client.RunOptions
	name, refusal := f.jobOf(r, &options)
	if refusal == nil {
		refusal = f.jobs[name].checkParams(options.Params)
	}
	if refusal != nil {
		return nil, refusal
	}
	key := [2]string{name, r.Header.Get("Idempotency-Key")}
	if f.requested[key] == "" {
		f.requested[key] = f.begin(client.Firing{Job: name, Due: f.now(), Params: options.Params}).id
	}
	return map[string]string{"run": f.requested[key]}, nil
}

// begin starts a run, unless its job is held. It must be called with the lock held.
func (f *Fake) begin(call client.Firing) *run {
	r := &run{id: fmt.Sprintf("00000000-0000-5000-8000-%012d", len(f.runs)+1), ended: make(chan struct{})}
	r.result.Job, r.result.State = call.Job, "waiting"
	f.runs[r.id] = r
	if j := f.jobs[call.Job]; len(j.holds) > 0 {
		j.waiting = append(j.waiting, func() { f.launch(r, call) })
	} else {
		f.launch(r, call)
	}
	return r
}

func (f *Fake) launch(r *run, call client.Firing) {
	r.result.State = "started"

	j := f.jobs[call.Job].Job // an edit does not change a run that has started
	params := maps.Clone(j.Params)
	maps.Copy(params, call.Params)
	call.Run, call.Params = r.id, params
	go func() {
		defer close(r.ended)
		result := f.attempts(j, call)
		f.mu.Lock()
		defer f.mu.Unlock()
		r.result, r.result.EndedAt = result, f.now()
	}()
}

// attempts calls the job's action until it succeeds, or has no retry left.
func (f *Fake) attempts(j Job, call client.Firing) (result client.Result) {
	result.Job, result.ExitCode = call.Job, new(int)
	var err error
	for range j.Retries + 1 {
		result.Attempts++
		if j.Action != nil {
			result.Outputs, err = j.Action(f.ctx, call)
		}
		if err == nil {
			result.State = "succeeded"
			return result
		}
	}
	result.State, result.Reason, result.Why, *result.ExitCode = "dead", "attempts_used", err.Error(), 1
	return result
}

func (f *Fake) getRun(r *http.Request) (any, *client.Error) {
	found := f.runs[r.PathValue("run")]
	if found == nil {
		return nil, refuse(http.StatusNotFound, "there is no run %q", r.PathValue("run"))
	}
	attempt := object{"outcome": object{"outputs": found.result.Outputs}}
	ledger := struct {
		EndedAt  time.Time `json:"ended_at"`
		Attempts []object  `json:"attempts"`
	}{found.result.EndedAt, []object{attempt}}
	return object{"row": found.result, "ledger": ledger}, nil
}

// awaitRuns waits for all runs that are not held, also for those that their actions start.
func (f *Fake) awaitRuns() {
	for awaited := 0; ; {
		f.mu.Lock()
		all := slices.DeleteFunc(slices.Collect(maps.Values(f.runs)), func(r *run) bool { return r.result.State == "waiting" })
		f.mu.Unlock()
		if len(all) == awaited {
			return
		}
		for _, r := range all {
			<-r.ended
		}
		awaited = len(all)
	}
}
