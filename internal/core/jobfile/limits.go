package jobfile

import "github.com/belfry-cron/belfry/internal/core/text/yamlfile"

// The limits of job files. Those of one job are in package job.
const (
	// maxDates limits the dates in all calendars of the files together. With
	// YAML anchors, a short file could define a very long list.
	maxDates = 100_000

	// MaxFile limits a job file, in bytes. That is enough for some 150,000
	// jobs. MaxFiles and MaxBytes limit the files that are read together, and
	// MaxJobs their jobs. Belfry was never measured near these limits.
	MaxFile  = 16 << 20
	MaxFiles = 20_000
	MaxBytes = 64 << 20
	MaxJobs  = 250_000
	// MaxSubfolders limits the folders below one that is read recursively, at all levels.
	MaxSubfolders = 5_000
	// MaxFolderDepth limits their levels. The time to resolve the links in a path grows with the square of its depth.
	MaxFolderDepth = 100

	// maxLines limits the lines of a file, each of which takes 16 bytes.
	maxLines = 2_000_000
	// maxDays limits the days and exceptions that the calendars' rules, aliases and
	// iCalendar files expand to.
	maxDays = 1_000_000
	// maxSettingUses limits the settings of a crontab, counted for each job below them.
	maxSettingUses = 5_000_000
	// maxExpanded limits the size of a file after its aliases and defaults have
	// been expanded, in bytes. nodeCost is what each node counts for.
	maxExpanded = yamlfile.MaxExpanded
	nodeCost    = yamlfile.NodeBytes
)
