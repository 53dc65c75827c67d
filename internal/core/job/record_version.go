package job

import (
	"reflect"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// The versions of the records of jobs and runs. A release refuses records of a later version than
// it knows, because it would run them without the fields that it does not know.
const (
	Version1  = 1  // release 0.1
	Version2  = 2  // release 0.2
	Version3  = 3  // release 0.3
	Version4  = 4  // release 0.3
	Version5  = 5  // release 0.4
	Version6  = 6  // release 0.5
	Version7  = 7  // release 0.6
	Version8  = 8  // release 0.7
	Version9  = 9  // release 0.9
	Version10 = 10 // release 0.10; no job needs it, but a scheduler that reads it knows holds
	Version11 = 11 // release 0.12

	// NewestVersion is the newest that this release reads.
	NewestVersion = Version11
)

// RunFeatures says what the record of a run has besides its Action.
type RunFeatures struct {
	Inputs bool // outputs of the jobs that it needs
	Host   bool // the only worker that may take it
	Lock   bool // the fence of a lock
}

// RecordVersion returns the lowest version of a record that can hold j. Schedulers must read it.
func (j *Job) RecordVersion() int {
	onAnyFailure := func(n Need) bool { return n.On == OnAnyFailure }
	countsFailures := func(n Notify) bool { return n.FailuresInARow() > 1 }
	// Besides the fields themselves, these values of older fields need a later version.
	return max(
		jobVersions.of(reflect.ValueOf(j).Elem()),
		j.versionOfValues(),
		versionIf(Version5, slices.ContainsFunc(j.Needs, onAnyFailure)),
		versionIf(Version6, j.NotifiesOn(WhenSucceeded)),
		versionIf(Version7, schedule.IsList(j.Schedule)),
		versionIf(Version7, slices.ContainsFunc(j.Notify, countsFailures)),
		versionIf(Version8, j.NotifiesOn(WhenOutput)),
		versionIf(Version9, j.NotifiesOn(WhenStalled)),
	)
}

// RecordVersion returns the version that a scheduler must read to follow t.
func (t Timing) RecordVersion() int { return versionIf(Version7, schedule.IsList(t.Schedule)) }

// RunFeatures returns the features that all runs of j have.
func (j *Job) RunFeatures() RunFeatures {
	return RunFeatures{Host: j.Each != "", Lock: j.Lock != ""}
}

// RunVersion returns the lowest version of a record that can hold a run of a. Its worker must read it.
func (a *Action) RunVersion(r RunFeatures) int {
	return max(
		runVersions.of(reflect.ValueOf(a).Elem()),
		a.versionOfValues(),
		versionIf(Version4, r.Inputs),
		versionIf(Version5, r.Host || r.Lock),
	)
}

// versionOfValues returns the version that the values of older fields of a need.
func (a *Action) versionOfValues() int {
	return max(
		versionIf(Version2, a.Isolation != "" && a.Isolation != IsolationExec),
		versionIf(Version3, a.Isolation == IsolationContainer),
		versionIf(Version11, strings.HasPrefix(a.WorkingDir, Home+"/")),
	)
}

// versionIf returns the version if a feature is used, and otherwise Version1.
func versionIf(version int, used bool) int {
	if used {
		return version
	}
	return Version1
}
