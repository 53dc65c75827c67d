package jobstate

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// A timer stores only the parameters that it was given. The others get the defaults from the time at which it was
// set, so the job's state remembers its earlier defaults.

const (
	// maxDefaultBytes bounds the earlier defaults of a job, each of which takes defaultOverhead besides its name and value.
	maxDefaultBytes, defaultOverhead = 32 << 10, 64
	// MaxTimerDefaults bounds the length of TimerDefaults.
	MaxTimerDefaults = maxDefaultBytes/defaultOverhead + job.MaxParams
)

// TimerDefault is the default of a parameter for the timers that were set before Until. Until is zero for a current
// default.
type TimerDefault struct {
	Name  string    `json:"name" bound:"job.MaxParamBytes"`
	Value string    `json:"value" bound:"job.MaxRecord"`
	Until time.Time `json:"until,omitzero"`
}

// TimerDefaults has the earlier defaults of a job, oldest first, and then its current ones. It is immutable.
type TimerDefaults []TimerDefault

// Current reports whether the current defaults in ds are the same as those in declared, so that no edit needs to be
// recorded.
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

// Edited returns the defaults after an edit that declares these parameters. A default that has changed or gone is kept
// as an earlier one that ends now. Beyond maxDefaultBytes, the oldest are forgotten.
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

// Fill returns the values that a timer was given, together with the defaults from the time at which it was set. An
// earlier default is left out if its parameter is no longer declared and has no newer default.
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

// Keep is like Fill, but adds no defaults if the timer has a value for a parameter that is no longer declared. That
// parameter may have been renamed, and the default of the new name must not silently replace the value.
func (ds TimerDefaults) Keep(given map[string]string, set time.Time, declared job.Params) map[string]string {
	for name := range given {
		if _, exists := declared[name]; !exists { // any default may be that of its new name
			return given
		}
	}
	return ds.Fill(given, set, declared)
}
