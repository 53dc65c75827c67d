package history

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/server/history/model"
	"github.com/belfry-cron/belfry/internal/server/history/read"
)

// The arguments and results of a DB. Other packages import none of the packages below this one for them.
type (
	Change         = model.Change
	Folded         = model.Folded
	Kind           = model.Kind
	Options        = model.Options
	Record         = model.Record
	RunRow         = model.RunRow
	StripRun       = model.StripRun
	TopicIDs       = model.TopicIDs
	Attempt        = read.Attempt
	PastJob        = read.PastJob
	AttemptSearch  = read.AttemptSearch
	Bucket         = read.Bucket
	Catalog        = read.Catalog
	CatalogJob     = read.CatalogJob
	Day            = read.Day
	Definition     = read.Definition
	Fires          = read.Fires
	Health         = read.Health
	HostJob        = read.HostJob
	Hour           = read.Hour
	JobBrief       = read.JobBrief
	JobPage        = read.JobPage
	JobRow         = read.JobRow
	JobSearch      = read.JobSearch
	Links          = read.Links
	Overview       = read.Overview
	RunDetail      = read.RunDetail
	RunPage        = read.RunPage
	RunSearch      = read.RunSearch
	Slots          = read.Slots
	Tail           = read.Tail
	TimerCount     = read.TimerCount
	Unreadable     = read.Unreadable
	UnreadablePage = read.UnreadablePage
	Visibility     = read.Visibility
)

// The values and limits of those types.
const (
	KindAudit       = model.KindAudit
	KindDead        = model.KindDead
	KindJob         = model.KindJob
	KindMember      = model.KindMember
	KindNotice      = model.KindNotice
	KindOutput      = model.KindOutput
	KindRun         = model.KindRun
	CatalogJobs     = read.CatalogJobs
	HealthAside     = read.HealthAside
	HealthBlocked   = read.HealthBlocked
	HealthFailing   = read.HealthFailing
	HealthLate      = read.HealthLate
	HealthNotInTime = read.HealthNotInTime
	HealthOK        = read.HealthOK
	HealthPaused    = read.HealthPaused
	HealthHeld      = read.HealthHeld
	HealthRunning   = read.HealthRunning
	HealthStalled   = read.HealthStalled
	MaxDays         = read.MaxDays
)

// TextSearchLimits tells users what a search for RunSearch.Text leaves out.
func TextSearchLimits() string {
	return fmt.Sprintf("This search covers only the last %d KiB of each run's output, and leaves out successful runs that are not among the latest %d of their job. "+
		`To search whole logs, open a run or use "belfry runs --text".`, model.TailBytes>>10, model.TailRuns)
}
