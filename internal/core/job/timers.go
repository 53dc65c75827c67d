package job

import (
	"cmp"
)

// The limits of timers.
const (
	DefaultMaxPending = 100_000
	MaxPending        = 10_000_000
	// MaxRunsAt bounds the pending timers of a job without the field timers, which belfry run --at sets.
	MaxRunsAt = 1000
)

// Timers lets applications set timers for a job, each of which runs it once.
type Timers struct {
	MaxPending int `json:"max_pending,omitzero"`
}

// Fields declares the fields of timers.
func (t *Timers) Fields(yield func(Field) bool) {
	declare(yield, []Field{{
		Name: "max_pending", Value: &t.MaxPending, Default: DefaultMaxPending, Implied: true, NotEmpty: true, Min: 1, Max: MaxPending,
		Help: "How many timers may be pending. Further ones are refused.",
	}})
}

// Limit returns how many timers may be pending. t may be nil.
func (t *Timers) Limit() int {
	if t == nil {
		return MaxRunsAt
	}
	return cmp.Or(t.MaxPending, DefaultMaxPending)
}
