package run

import (
	"errors"
	"maps"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Values are what a run has of its own, beside the action of its job. They travel whole from the
// shard to the executor. No signature covers them, so the worker calls Check.
type Values struct {
	// ParamValues are the values of Action.Params, with the defaults.
	ParamValues map[string]string `json:"param_values,omitempty" bound:"params"`

	// Inputs are the outputs of the runs that this one needed, by their variables (job.InputVariable).
	Inputs map[string]string `json:"inputs,omitempty" bound:"inputs"`

	// TimerKey is the key of the timer that has made the run, or "".
	TimerKey string `json:"timer_key,omitempty" bound:"run.MaxTimerKey"`

	// LockFence is the fence of the permit that the attempt holds, or zero.
	LockFence int64 `json:"lock_fence,omitzero" bound:"count"`
}

// Check returns why a shard cannot have given v to a job with these parameters, or nil.
func (v *Values) Check(declared job.Params) error {
	resolved, err := declared.Resolve(v.ParamValues)
	switch {
	case err != nil:
		return err
	case !maps.Equal(resolved, v.ParamValues):
		return errors.New("its parameters lack a default, or are not in their usual form")
	case len(v.inputNames()) < len(v.Inputs):
		return errors.New("the name of one of its inputs does not begin with " + job.InputPrefix)
	case v.TimerKey != "":
		return CheckTimerKey(v.TimerKey)
	}
	return nil
}

// Variables returns v as entries of the environment: BELFRY_PARAM_*, BELFRY_NEEDS_*, BELFRY_LOCK_FENCE and BELFRY_TIMER_KEY.
func (v *Values) Variables() (entries []string) {
	for _, name := range slices.Sorted(maps.Keys(v.ParamValues)) {
		entries = append(entries, job.ParamVariable(name)+"="+v.ParamValues[name])
	}
	for _, name := range v.inputNames() {
		entries = append(entries, name+"="+v.Inputs[name])
	}
	if v.LockFence > 0 {
		entries = append(entries, "BELFRY_LOCK_FENCE="+strconv.FormatInt(v.LockFence, 10))
	}
	if v.TimerKey != "" {
		entries = append(entries, "BELFRY_TIMER_KEY="+v.TimerKey)
	}
	return entries
}

// Headers returns v as headers of a request or a message, encoded like a URL's query.
func (v *Values) Headers() map[string]string {
	params, inputs := url.Values{}, url.Values{}
	for name, value := range v.ParamValues {
		params.Set(name, value)
	}
	for _, name := range v.inputNames() {
		inputs.Set(strings.ToLower(strings.TrimPrefix(name, job.InputPrefix)), v.Inputs[name])
	}
	h := map[string]string{"Belfry-Params": params.Encode(), "Belfry-Needs": inputs.Encode(), "Belfry-Timer-Key": url.QueryEscape(v.TimerKey)}
	maps.DeleteFunc(h, func(_, value string) bool { return value == "" })
	if v.LockFence > 0 {
		h["Belfry-Lock-Fence"] = strconv.FormatInt(v.LockFence, 10)
	}
	return h
}

// inputNames returns the sorted names of the inputs that may reach the action. One that is called PATH must not.
func (v *Values) inputNames() []string {
	return slices.DeleteFunc(slices.Sorted(maps.Keys(v.Inputs)), func(name string) bool { return !strings.HasPrefix(name, job.InputPrefix) })
}
