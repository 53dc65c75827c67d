package run

import (
	"fmt"
	"slices"
	"strings"
	"time"
	"unicode"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// The limits of a timer.
const (
	MaxTimerKey    = 200     // bytes, also of the other texts of a request
	MaxTimerParams = 1 << 10 // bytes of names and values
	MaxTimerDelay  = 366 * 24 * time.Hour
)

// The reasons of dead letters whose value is a TimerRequest.
const (
	ReasonTimerRefused = "timer refused"
	ReasonTimerDeleted = "timer deleted with its job"
)

// TimerRequestType says what a TimerRequest does.
type TimerRequestType string

// TimerSet sets a timer, or replaces that of the same key. TimerCancel removes it.
const (
	TimerSet    TimerRequestType = "set"
	TimerCancel TimerRequestType = "cancel"
)

// TimerRequest is a record in the timers topic, which applications may write.
type TimerRequest struct {
	V      int               `json:"v,omitzero"`
	Job    string            `json:"job" bound:"maxWho"`
	Type   TimerRequestType  `json:"type" bound:"word"`
	Key    string            `json:"key" bound:"maxWho"`
	At     time.Time         `json:"at,omitzero"`
	Params map[string]string `json:"params,omitempty" bound:"params"`
	// ID is optional. A request has no effect if an earlier one for its key had the same.
	ID string `json:"id,omitempty" bound:"maxWho"`
	// Reply asks the shard for an answer under this name.
	Reply string `json:"reply,omitempty" bound:"maxWho"`
}

// FieldError says what is wrong with one field of a TimerRequest.
type FieldError struct{ Field, Message string }

// Error implements error.
func (e *FieldError) Error() string { return e.Field + ": " + e.Message }

// CheckTimerKey returns what is wrong with the key of a timer, or nil.
func CheckTimerKey(key string) error {
	switch {
	case key == "":
		return &FieldError{"key", "is missing"}
	case len(key) > MaxTimerKey:
		return &FieldError{"key", fmt.Sprintf("is %d bytes long, more than %d; use an ID or a hash", len(key), MaxTimerKey)}
	case !utf8.ValidString(key) || strings.ContainsFunc(key, unicode.IsControl):
		return &FieldError{"key", "must be UTF-8 without line breaks or other control characters"}
	}
	return nil
}

// CheckForm returns what is wrong with r whatever its job and the time are, or nil.
func (r *TimerRequest) CheckForm() error {
	size := 0
	for name, value := range r.Params {
		size += len(name) + len(value)
	}
	switch {
	case r.Job == "" || len(r.Job) > job.MaxName:
		return &FieldError{"job", "must be the name of a job"}
	case r.Type != TimerSet && r.Type != TimerCancel:
		return &FieldError{"type", `must be "set" or "cancel"`}
	case r.Type == TimerSet && r.At.IsZero():
		return &FieldError{"at", "is missing; give a time such as 2026-11-21T08:30:00Z"}
	case size > MaxTimerParams:
		return &FieldError{"params", fmt.Sprintf("take %d bytes, more than %d; pass an ID instead of the data", size, MaxTimerParams)}
	case max(len(r.ID), len(r.Reply)) > MaxTimerKey:
		return &FieldError{"id", fmt.Sprintf("is longer than %d bytes", MaxTimerKey)}
	}
	return CheckTimerKey(r.Key)
}

// Check is like CheckForm, and also holds r against the time and the parameters of its job. Senders and
// shards both call it. The error is a *FieldError, or job.Problems about single parameters.
func (r *TimerRequest) Check(declared job.Params, now time.Time) error {
	if err := r.CheckForm(); err != nil || r.Type == TimerCancel {
		return err
	}
	if r.At.Sub(now) > MaxTimerDelay {
		return &FieldError{"at", fmt.Sprintf("the time is more than %d days away, which is the limit", MaxTimerDelay/(24*time.Hour))}
	}
	_, err := declared.Resolve(r.Params)
	return err
}

// OnlyRequeuesTimer reports whether r requeues the dead run of a timer of j, with nothing but hosts that a timer cannot hold.
func (r *Request) OnlyRequeuesTimer(j *job.Job) bool {
	if r.IgnoreNeeds && j.Waits() || slices.ContainsFunc(r.Known, func(k Known) bool { return len(k.Outputs) > 0 }) {
		return false
	}
	set := TimerRequest{Job: r.Job, Type: TimerSet, Key: r.TimerKey, At: r.Due, Params: r.Params}
	return r.Type == RequestRequeue && r.Once && r.Chain == nil && len(r.Env) == 0 && set.CheckForm() == nil
}
