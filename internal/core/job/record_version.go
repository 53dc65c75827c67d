package job

import (
	"slices"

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

// schedulerFeatures says what a job has that only schedulers must understand.
type schedulerFeatures struct {
	needs, dependsOnPast, onAnyFailure, timerRate, notifiesOfSuccess bool
	scheduleList, failuresInARow                                     bool
	pausesAfterFailures, notifiesOfOutput                            bool
	notifiesOfStall                                                  bool
}

// recordVersion has the table of the features that older releases must not ignore. It returns the
// highest version among those in use.
func recordVersion(a *Action, r RunFeatures, s schedulerFeatures) int {
	kind := a.Kind()
	table := [...]struct {
		version int
		used    bool
	}{
		{Version2, kind != KindExec},
		{Version2, len(a.Secrets) > 0},

		{Version3, kind == KindContainer},
		{Version3, kind == KindHTTP},
		{Version3, kind == KindKafka},
		{Version3, kind == KindKubernetes},
		{Version3, len(a.Volumes) > 0},
		{Version3, len(a.Network) > 0},
		{Version3, len(a.RunsOn) > 0},
		{Version3, len(a.Params) > 0},

		{Version4, len(a.Outputs) > 0},
		{Version4, r.Inputs},
		{Version4, s.needs},

		{Version5, a.Timers != nil},
		{Version5, r.Host},
		{Version5, r.Lock},
		{Version5, s.dependsOnPast},
		{Version5, s.onAnyFailure},

		{Version6, !a.ExitCodes.IsZero()},
		{Version6, s.timerRate},
		{Version6, s.notifiesOfSuccess},

		{Version7, a.FillsPlaceholders()},
		{Version7, a.HTTP.hasCredentials()},
		{Version7, len(a.EnvFile) > 0},
		{Version7, s.scheduleList},
		{Version7, s.failuresInARow},

		{Version8, s.pausesAfterFailures},
		{Version8, s.notifiesOfOutput},
		{Version8, a.HTTP.ChecksBody()},
		{Version8, a.OutputLimit > 0},

		{Version9, s.notifiesOfStall},

		{Version11, a.Shell != ""},
		{Version11, a.LastExitCodeOnly},
		{Version11, a.NoLinger},
		{Version11, a.StopSignal != ""},
		{Version11, a.StopGrace > 0},
	}
	version := Version1
	for _, row := range table {
		if row.used {
			version = max(version, row.version)
		}
	}
	return version
}

// RecordVersion returns the lowest version of a record that can hold j. Schedulers must read it.
func (j *Job) RecordVersion() int {
	return recordVersion(&j.Action, j.RunFeatures(), schedulerFeatures{
		needs:             len(j.Needs) > 0,
		dependsOnPast:     j.DependsOnPast,
		onAnyFailure:      slices.ContainsFunc(j.Needs, func(n Need) bool { return n.On == OnAnyFailure }),
		timerRate:         j.Timers != nil && j.Timers.Rate != "",
		notifiesOfSuccess: j.NotifiesOn(WhenSucceeded),
		scheduleList:      schedule.IsList(j.Schedule),
		failuresInARow:    slices.ContainsFunc(j.Notify, func(n Notify) bool { return n.FailuresInARow() > 1 }),

		pausesAfterFailures: j.PauseAfterFailures > 0,
		notifiesOfOutput:    j.NotifiesOn(WhenOutput),
		notifiesOfStall:     j.NotifiesOn(WhenStalled),
	})
}

// RecordVersion returns the version that a scheduler must read to follow t.
func (t Timing) RecordVersion() int {
	return recordVersion(&Action{}, RunFeatures{}, schedulerFeatures{scheduleList: schedule.IsList(t.Schedule)})
}

// RunFeatures returns the features that all runs of j have.
func (j *Job) RunFeatures() RunFeatures {
	return RunFeatures{Host: j.Each != "", Lock: j.Lock != ""}
}

// RunVersion returns the lowest version of a record that can hold a run of a. Its worker must read it.
func (a *Action) RunVersion(r RunFeatures) int {
	return recordVersion(a, r, schedulerFeatures{})
}
