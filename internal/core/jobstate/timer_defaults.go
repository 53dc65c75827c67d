package jobstate

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// A timer stores only the values that it was given. Its job remembers which defaults it had when.

const (
	// maxDefaultBytes bounds the earlier defaults of a job, each of which takes defaultOverhead besides its name and value.
	maxDefaultBytes, defaultOverhead = 32 << 10, 64
	// MaxTimerDefaults bounds the length of TimerDefaults.
	MaxTimerDefaults = maxDefaultBytes/defaultOverhead + job.MaxParams
)

// TimerDefault is the default of a parameter for the timers that were set before Until, which is zero while it holds.
type TimerDefault struct {
	Name  string    `json:"name" bound:"job.MaxParamBytes"`
	Value string    `json:"value" bound:"job.MaxRecord"`
	Until time.Time `json:"until,omitzero"`
}

// TimerDefaults has the earlier defaults of a job, oldest first, and then its current ones. It is immutable.
type TimerDefaults []TimerDefault

// Current reports whether ds has the declared defaults as its current ones.
func (ds TimerDefaults) Current(declared job.Params) bool {
	missing := 0
	for name := range declared {
		if declared[name].Default != "" {
			missing++
		}
	}
	for _, d := range ds {
		if d.Until.IsZero() {
			if declared[d.Name].Default != d.Value {
				return false
			}
			missing--
		}
	}
	return missing == 0
}

// Edited returns the defaults after an edit. It forgets the oldest ones beyond the limit.
func (ds TimerDefaults) Edited(declared job.Params, now time.Time) (edited TimerDefaults) {
	bytes := 0
	for _, d := range slices.Backward(ds) {
		if d.Until.IsZero() {
			if declared[d.Name].Default == d.Value {
				continue
			}
			d.Until = now.Truncate(time.Millisecond).UTC()
		}
		if bytes += len(d.Name) + len(d.Value) + defaultOverhead; bytes <= maxDefaultBytes {
			edited = append(edited, d)
		}
	}
	slices.Reverse(edited)
	for _, name := range declared.Names() {
		if value := declared[name].Default; value != "" {
			edited = append(edited, TimerDefault{Name: name, Value: value})
		}
	}
	return edited
}

// Fill returns the given values of a timer with the defaults of the time at which it was set. It adds
// none for a parameter that has no default any more, unless that is among declared.
func (ds TimerDefaults) Fill(given map[string]string, set time.Time, declared job.Params) map[string]string {
	if len(ds) == 0 {
		return given
	}
	values := map[string]string{}
	for _, d := range slices.Backward(ds) {
		_, hasDefault := values[d.Name]
		if _, exists := declared[d.Name]; d.Until.IsZero() || (hasDefault || exists) && set.Before(d.Until) {
			values[d.Name] = d.Value
		}
	}
	maps.Copy(values, given)
	return values
}

// Keep is like Fill, but adds nothing to the values of a timer that has given a parameter which is gone.
func (ds TimerDefaults) Keep(given map[string]string, set time.Time, declared job.Params) map[string]string {
	for name := range given {
		if _, exists := declared[name]; !exists { // any default may be that of its new name
			return given
		}
	}
	return ds.Fill(given, set, declared)
}
