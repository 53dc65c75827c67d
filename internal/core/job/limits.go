package job

import "time"

// The limits. Values beyond them are refused when they are entered, because
// they would fail later and be harder to trace.
const (
	// MaxName limits job names, which are record keys and parts of URLs and
	// metric labels.
	MaxName = 200
	// MaxCluster leaves room for the rest of a topic's name, which Kafka limits
	// to 249 characters.
	MaxCluster = 100
	// MaxRecord limits a job's record, in bytes. A run's record contains the
	// job's command, input and environment, and must fit into the 1 MB that
	// Kafka brokers accept by default. Several runs should fit into one fetch.
	MaxRecord = 256 << 10
	// MaxArgs, MaxEnv and MaxLabels limit the number of arguments, variables
	// and labels.
	MaxArgs   = 4096
	MaxEnv    = 1000
	MaxLabels = 100
	// MaxRetries keeps a run's history readable and makes sure that it ends.
	MaxRetries = 1000
	// MaxUnfinished limits the unfinished runs of a job, because its state must
	// fit into a record.
	MaxUnfinished = 1000
	// MaxFactor limits retry_backoff.factor. Larger values are probably typing
	// errors.
	MaxFactor = 1000
	// MaxLabel bounds the key of a label, MaxLabelValue its value.
	MaxLabel      = 63
	MaxLabelValue = 1024
	// MinCPU and MaxCPU limit a run's processors. MaxPids is the highest number
	// of processes that Linux supports. MinSize and MaxSize limit memory and disk.
	MinCPU  = 0.01
	MaxCPU  = 1024
	MaxPids = 1 << 22
	MinSize = 1 * MiB
	MaxSize = 1024 * TiB
	// MaxImage limits the length of an image's name, MaxSignature that of a
	// signature.
	MaxImage     = 512
	MaxSignature = 512
	// MaxDuration limits every duration. Larger values probably have the wrong
	// unit.
	MaxDuration = 366 * 24 * time.Hour

	// MaxURL and MaxHeaders are what HTTP servers commonly accept.
	MaxURL     = 8000
	MaxHeaders = 100
	// MaxParams limits a job's parameters, and MaxParamBytes the names and values of one run.
	// MaxWorkerLabels limits a worker's labels and runs_on. Events and heartbeats hold them, and
	// earlier releases read at most 16 KiB of fields that they do not know.
	MaxParams       = 50
	MaxParamBytes   = 8 << 10
	MaxWorkerLabels = 32

	// maxParamName, maxOptions and maxPattern limit the declaration of a parameter.
	maxParamName = 63
	maxOptions   = 200
	maxPattern   = 512
	// maxVolumes limits the volumes of a container.
	maxVolumes = 32
	// maxTopic, maxNamespace and maxCronJob are the limits of Kafka and Kubernetes. The last
	// includes FromCronJob.
	maxTopic     = 249
	maxNamespace = 63
	maxCronJob   = 60

	// maxCalendars and maxBlackouts limit how many of them a job uses, and
	// maxRules how many rules a calendar has, because each due time is checked
	// against all of them.
	maxCalendars = 16
	maxBlackouts = 64
	maxRules     = 200
	// maxCalendarName bounds the name of a calendar or a blackout.
	maxCalendarName = 63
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

	// maxLines limits the lines of a file, each of which takes 16 bytes.
	maxLines = 2_000_000
	// maxDays limits the days and exceptions that the calendars' rules, aliases and
	// iCalendar files expand to.
	maxDays = 1_000_000
	// maxSettingUses limits the settings of a crontab, counted for each job below them.
	maxSettingUses = 5_000_000
	// maxProblems limits how many problems are reported. A file that has more is
	// not read to its end.
	maxProblems = 1000
	// maxExpanded limits the size of a file after its aliases and defaults have
	// been expanded, in bytes. nodeCost is what each node counts for.
	maxExpanded = 128 << 20
	nodeCost    = 64
)
