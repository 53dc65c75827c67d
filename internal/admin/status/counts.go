package status

import (
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
)

// Counts are the figures from which Summary makes its sentence.
type Counts struct {
	Jobs        int `json:"jobs"`
	Failing     int `json:"failing" doc:"Jobs whose last run failed."`
	Blocked     int `json:"blocked" doc:"Jobs with a run that is blocked, or was skipped, because of a dependency."`
	Late        int `json:"late" doc:"Jobs with a run that is more than a minute overdue."`
	Unmet       int `json:"not_in_time" doc:"Jobs that miss done_by or expect_success_within."`
	Stalled     int `json:"stalled,omitzero" required:"false" doc:"Jobs that are not doing their work, and have a command in the way or no other condition."`
	Held        int `json:"held,omitzero" required:"false" doc:"Jobs with a hold."`
	Forgotten   int `json:"held_too_long,omitzero" required:"false" doc:"Those of them with a hold that has no end, and has lasted for an hour or cost a due time."`
	Retrying    int `json:"retrying,omitzero" required:"false" doc:"Jobs with a run that waits for a retry."`
	Ended       int `json:"calendar_ended,omitzero" required:"false" doc:"Jobs whose calendars have ended."`
	Paused      int `json:"paused"`
	Aside       int `json:"set_aside"`
	Running     int `json:"running" doc:"Runs that have started and not ended."`
	Dead        int `json:"dead" doc:"Open dead letters of the last 24 hours, without the runs of deleted jobs."`
	Hosts       int `json:"hosts_to_renew,omitzero" required:"false" doc:"Hosts whose join files do not work, or expire within 30 days."`
	Partial     int `json:"partial,omitzero" required:"false" doc:"Jobs whose last run failed on a host, or was skipped while it waited for other hosts or a lock."`
	Undelivered int `json:"notice_problems,omitzero" required:"false" doc:"Problems that keep notices from arriving."`
	AtShare     int `json:"at_share,omitzero" required:"false" doc:"Jobs that have stuck runs, or have used up their budget of output. One with both counts twice."`
	WithDaemons int `json:"with_daemons,omitzero" required:"false" doc:"Jobs that have living daemons from three or more runs on one worker."`
	PartsDown   int `json:"parts_down,omitzero" required:"false" doc:"Optional parts that do not work, such as the history or single sign-on."`

	ShortOfMemory bool `json:"short_of_memory,omitzero" required:"false" doc:"A worker delays starts because it is short of memory."`

	Unserved  []string `json:"clusters_without_worker,omitempty"`
	HostsDown []string `json:"hosts_down,omitempty" doc:"Hosts that are down, and on which a job with each: worker should run."`
}

// Summary returns the level and the headline of a status, such as "2 of 30 jobs are failing." stopped says that a
// problem outside of the counts, such as a missing scheduler, keeps jobs from running or changing.
func (c *Counts) Summary(stopped bool) (Level, string) {
	worse, warn := c.sentences()
	notes := c.notes()
	switch {
	case c.Jobs > 0 && len(worse) > 0:
		return LevelError, strings.Join(slices.Concat(worse, warn, notes), " ")
	case stopped:
		return LevelError, "A problem prevents jobs from running or being updated."
	case c.Jobs == 0 && c.Hosts+c.Dead+c.PartsDown > 0:
		return LevelWarning, strings.Join(warn, " ")
	case c.Jobs == 0:
		return LevelEmpty, "There are no jobs yet."
	case len(warn) > 0:
		return LevelWarning, "No jobs are failing. " + strings.Join(slices.Concat(warn, notes), " ")
	case len(notes) > 0:
		return LevelOK, strings.Join(notes, " ")
	case c.Jobs == 1:
		return LevelOK, "The job is fine: it is neither failing nor late."
	}
	return LevelOK, fmt.Sprintf("All %s are fine: none is failing or late.", phrase.Count(c.Jobs, "job"))
}

// sentences returns a sentence for each count that needs attention. Those in worse, such as
// failing jobs, make the status an error, and those in warn a warning.
func (c *Counts) sentences() (worse, warn []string) {
	switch {
	case c.Failing == 1 && c.Jobs == 1:
		worse = append(worse, "1 job is failing.")
	case c.Failing > 0:
		worse = append(worse, fmt.Sprintf("%d of %d jobs %s failing.", c.Failing, c.Jobs, phrase.IsOrAre(c.Failing)))
	}
	worse = appendCount(worse, c.Blocked, "1 job is blocked by a dependency.", "%d jobs are blocked by dependencies.")
	worse = appendCount(worse, c.Aside, "1 job is stopped by an error.", "%d jobs are stopped by errors.")
	for _, cluster := range c.Unserved {
		worse = append(worse, "Cluster "+cluster+" has no worker, so its jobs cannot run.")
	}
	failures := "%d failures from the last 24 hours need attention (belfry dead list)."
	if c.Dead >= dead.MaxTotal {
		failures = "At least " + failures
	}
	warn = appendCount(warn, c.AtShare, "1 job has stuck runs or too much output.", "%d jobs have stuck runs or too much output.")
	warn = appendCount(warn, c.WithDaemons, "The daemons of 1 job are piling up.", "The daemons of %d jobs are piling up.")
	warn = appendCount(warn, c.Stalled, "1 job is stalled.", "%d jobs are stalled.")
	warn = appendCount(warn, c.Forgotten, "1 job is held, and its hold may be forgotten.", "%d jobs are held, and their holds may be forgotten.")
	warn = appendCount(warn, c.Partial,
		"The last run of 1 job was incomplete or skipped, because of a host or a lock.",
		"The last runs of %d jobs were incomplete or skipped, because of hosts or locks.")
	warn = appendCount(warn, c.Late, "1 job is late.", "%d jobs are late.")
	warn = appendCount(warn, c.Unmet, "1 job is missing its deadline for a successful run.", "%d jobs are missing their deadlines for a successful run.")
	warn = appendCount(warn, len(c.HostsDown), "1 host is down.", "%d hosts are down.")
	warn = appendCount(warn, c.Dead, "1 failure from the last 24 hours needs attention (belfry dead list).", failures)
	warn = appendCount(warn, c.Hosts, "The join file of 1 host needs attention.", "The join files of %d hosts need attention.")
	warn = appendCount(warn, c.PartsDown, "1 optional part is down.", "%d optional parts are down.")
	if c.ShortOfMemory {
		warn = append(warn, "A worker is short of memory, and delays starts.")
	}
	return worse, warn
}

// notes returns the sentences about jobs that wait for a retry, are held, or whose calendars
// have ended. They are worth knowing, but do not change the level.
func (c *Counts) notes() []string {
	notes := appendCount(nil, c.Retrying, "1 job is waiting for a retry.", "%d jobs are waiting for a retry.")
	if c.Forgotten > 0 {
		notes = appendCount(notes, c.Held-c.Forgotten, "1 other job is held.", "%d other jobs are held.")
	} else {
		notes = appendCount(notes, c.Held, "1 job is held.", "%d jobs are held.")
	}
	return appendCount(notes, c.Ended, "1 job will never run again, because its calendar has ended.", "%d jobs will never run again, because their calendars have ended.")
}

// appendCount appends the sentence for n things, unless n is 0. plural is a format for n.
func appendCount(sentences []string, n int, singular, plural string) []string {
	switch n {
	case 0:
		return sentences
	case 1:
		return append(sentences, singular)
	}
	return append(sentences, fmt.Sprintf(plural, n))
}
