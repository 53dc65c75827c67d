package job

import (
	"strings"
	"time"
)

// Job is a valid job with all defaults filled in. It is part of the records in
// the jobs topic, so its JSON names belong to the protocol. Durations are
// written as whole milliseconds. Fields says what each field means. The order of the struct's
// fields is that of the record, on which versions depend.
type Job struct {
	Name        string     `json:"name"`
	Description string     `json:"description,omitzero"`
	Schedule    string     `json:"schedule,omitzero"`
	Seconds     bool       `json:"seconds,omitzero"`
	Timezone    string     `json:"timezone,omitzero"`
	OnlyOn      []Calendar `json:"only_on,omitempty"`
	ExceptOn    []Calendar `json:"except_on,omitempty"`
	Blackouts   []Blackout `json:"blackouts,omitempty"`
	Cluster     string     `json:"cluster"`

	Action

	Retries             int               `json:"retries,omitzero"`
	RetryBackoff        Backoff           `json:"retry_backoff,omitzero"`
	Overlap             Overlap           `json:"overlap,omitzero"`
	CatchUp             CatchUp           `json:"catch_up,omitzero"`
	MaxParallel         int               `json:"max_parallel,omitzero"`
	MaxUnfinished       int               `json:"max_unfinished,omitzero"`
	StartDeadline       time.Duration     `json:"start_deadline_ms,omitzero"`
	Jitter              time.Duration     `json:"jitter_ms,omitzero"`
	OnLost              OnLost            `json:"on_lost,omitzero"`
	OnAnnounced         OnLost            `json:"on_announced,omitzero"`
	OnWorkerExit        WorkerExit        `json:"on_worker_exit,omitzero"`
	Notify              []Notify          `json:"notify,omitempty"`
	ExpectSuccessWithin time.Duration     `json:"expect_success_within_ms,omitzero"`
	ExpectedDuration    time.Duration     `json:"expected_duration_ms,omitzero"`
	DoneBy              string            `json:"done_by,omitzero"`
	PauseAfterFailures  int               `json:"pause_after_failures,omitzero"`
	Needs               []Need            `json:"needs,omitempty"`
	NeedsTimeout        time.Duration     `json:"needs_timeout_ms,omitzero"`
	DependsOnPast       bool              `json:"depends_on_past,omitzero"`
	Each                Each              `json:"each,omitzero"`
	Hosts               []string          `json:"hosts,omitempty"`
	StopOnFailure       bool              `json:"stop_on_failure,omitzero"`
	Lock                string            `json:"lock,omitzero"`
	LockPermits         int               `json:"lock_permits,omitzero"`
	Labels              map[string]string `json:"labels,omitempty"`
	Paused              bool              `json:"paused,omitzero"`
	Source              string            `json:"source,omitzero"`
	Signature           string            `json:"signature,omitzero"`

	// Unknown keeps fields of newer releases.
	Unknown map[string]any `json:",embed"`
}

// Fields declares the fields of a job.
func (j *Job) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "name", Value: &j.Name, For: AllActions, Version: Version1, Required: true, PerJob: true, Max: MaxName, RecordLimit: MaxName, Help: "A unique name of letters, digits and `. _ - /`."},
		{Name: "description", Value: &j.Description, For: AllActions, Version: Version1, Help: "A description of the job."},
		{Name: "schedule", Value: &j.Schedule, For: AllActions, Version: Version1, PerJob: true, Unset: "only on request", Page: "jobs/schedules.md", Help: "A cron expression that says when the job runs. In YAML, you can give a list of several. In JSON, join them with `; `."},
		{Name: "seconds", Value: &j.Seconds, For: AllActions, Version: Version1, Help: "If true, the cron expression has six fields, and the first is for seconds."},
		{Name: "timezone", Value: &j.Timezone, For: AllActions, Version: Version1, Default: DefaultZone, NotEmpty: true, Help: "The IANA time zone of the schedule."},
		{
			Name: "needs", Value: &j.Needs, For: AllActions, Version: Version4, PerJob: true, Max: MaxNeeds, RecordLimit: 100, Page: "jobs/needs.md",
			Help: "The jobs that this job depends on. Each run waits for them. If this job has no schedule, it uses that of the first job listed.",
		},
		{
			Name: "needs_timeout", Value: &j.NeedsTimeout, For: AllActions, Version: Version1, Default: DefaultNeedsTimeout, Implied: true, Page: "jobs/needs.md#which-due-time-counts",
			Help: "How long a run waits for its dependencies before it is skipped.",
		},
		{
			Name: "depends_on_past", Value: &j.DependsOnPast, For: AllActions, Version: Version5, Unset: "`false`", Page: "jobs/needs.md#order",
			Help: "If true, each scheduled run waits until the previous one has succeeded.",
		},
		{Name: "cluster", Value: &j.Cluster, For: AllActions, Version: Version1, Max: MaxCluster, RecordLimit: MaxCluster, Unset: "the first cluster", Help: "The cluster whose workers run the job."},
		{Value: &j.Action},
		{Value: (*hostFields)(j)},
		{Name: "retries", Value: &j.Retries, For: AllActions, Version: Version1, Max: MaxRetries, Unset: "`0`", Help: "How many times a failed run is retried."},
		{Name: "retry_backoff", Value: &j.RetryBackoff, For: AllActions, Version: Version1, Help: "The wait before the next attempt."},
		{
			Name: "overlap", Value: &j.Overlap, For: AllActions, Version: Version1, Default: OverlapAllow,
			Help: "What to do if a run is due while an earlier one has not finished.",
		},
		{Name: "catch_up", Value: &j.CatchUp, For: AllActions, Version: Version1, Help: "What to do with runs that were missed because no scheduler or worker was available."},
		{
			Name: "max_parallel", Value: &j.MaxParallel, For: AllActions, Version: Version1, Min: 1, Max: MaxUnfinished, Hint: "leave the field out for no limit", Unset: "no limit if `overlap` is `allow`, otherwise `1`",
			Help: "How many runs may be in progress at once. Further runs wait, unless the job has `overlap: skip` or `overlap: replace`. For a job with `each: worker`, this counts hosts.",
		},
		{
			Name: "max_unfinished", Value: &j.MaxUnfinished, For: AllActions, Version: Version1, Min: 1, Max: MaxUnfinished, Hint: "leave the field out for the maximum", Unset: "the maximum",
			Help: "How many runs may be waiting or in progress. Further runs are skipped with the reason `queue_full`.",
		},
		{Name: "start_deadline", Value: &j.StartDeadline, For: AllActions, Version: Version1, Unset: "no limit", Help: "How late a run may start, not counting jitter. A run that is later than this is skipped. This also applies after an outage, unless the job sets `catch_up`.", Page: "jobs/admission.md#how-late"},
		{Name: "jitter", Value: &j.Jitter, For: AllActions, Version: Version1, Help: "The maximum delay that is added before each run, to spread the load."},
		{
			Name: "on_lost", Value: &j.OnLost, For: AllActions, Version: Version1, Default: j.defaultOnLost(), Unset: "`retry` if the job has retries, else `fail`",
			Help: "What to do if the worker dies during a run. The value `retry` allows up to three attempts, even if the job has fewer retries.",
		},
		{
			Name: "on_announced", Value: &j.OnAnnounced, For: AllActions, Version: Version1, Unset: "as `on_lost`",
			Help: "What to do if the worker died just before the start, so that the command may or may not have started. This overrides `on_lost`. A retry may run two copies at once.",
		},
		{
			Name: "on_worker_exit", Value: &j.OnWorkerExit, For: CommandsButContainers, Version: Version1, Default: ExitEnd, Implied: true, Page: "operating/operations.md#commands-that-outlive-their-worker",
			Help: "Set this to `keep` to let the command continue when its worker exits. The restarted worker reattaches to it.",
		},
		{Name: "notify", Value: &j.Notify, For: AllActions, Version: Version1, Max: MaxNotify, RecordLimit: 100, Page: "jobs/notices.md", Help: "Rules that say who is notified of what."},
		{Name: "expect_success_within", Value: &j.ExpectSuccessWithin, For: AllActions, Version: Version1, Help: "If the job has not succeeded for this long, it is reported as overdue, and rules for `no_success` send a notice."},
		{Name: "expected_duration", Value: &j.ExpectedDuration, For: AllActions, Version: Version1, Unset: "from earlier runs", Help: "How long an attempt may take before the job can count as stalled, and before rules for `long` send a notice."},
		{
			Name: "done_by", Value: &j.DoneBy, For: AllActions, Version: Version1, NotEmpty: true, Max: float64(len(DoneByForm)), RecordLimit: 64,
			Help: "A daily deadline in the job's time zone, such as `06:00`. If the latest scheduled run has not succeeded by then, the job is reported as overdue.",
		},
		{
			Name: "pause_after_failures", Value: &j.PauseAfterFailures, For: AllActions, Version: Version8, NotEmpty: true, Min: 1, Max: MaxInARow, Unset: "never", Page: "operating/pausing.md#pause-after-failures",
			Help: "The job is paused after this many failed runs in a row.",
		},
		{Name: "labels", Value: &j.Labels, For: AllActions, Version: Version1, Max: MaxLabels, Help: "Keys and values for filters and metrics."},
		{Name: "paused", Value: &j.Paused, For: AllActions, Version: Version1, Help: "If true, the job's scheduled runs are skipped."},
		{Name: "only_on", Value: &j.OnlyOn, For: AllActions, Version: Version1, Max: maxCalendars, RecordLimit: 64, Page: "jobs/calendars.md", Help: "Calendars of the days on which the job runs. It is skipped on all other days."},
		{Name: "except_on", Value: &j.ExceptOn, For: AllActions, Version: Version1, Max: maxCalendars, RecordLimit: 64, Page: "jobs/calendars.md", Help: "Calendars of the days on which the job is skipped."},
		{Name: "blackouts", Value: &j.Blackouts, For: AllActions, Version: Version1, Max: MaxBlackouts, RecordLimit: 1000, Page: "jobs/calendars.md", Help: "Periods in which scheduled runs are skipped, such as maintenance windows."},
		{Name: "source", Value: &j.Source, For: AllActions, Version: Version1, RecordOnly: true, Help: "The job file that the job came from."},
		{Name: "signature", Value: &j.Signature, For: AllActions, Version: Version1, RecordOnly: true, Max: MaxSignature, RecordLimit: MaxSignature, Page: "internals/protocol.md#signatures", Help: "The signature over all other fields."},
	})
}

// Home is the WorkingDir that stands for the home of the command's user.
const Home = "~"

// BelowHome returns what follows the home in a WorkingDir such as ~/shop, which is "" for Home. It returns false for other folders.
func BelowHome(dir string) (rest string, ok bool) {
	if dir == Home {
		return "", true
	}
	return strings.CutPrefix(dir, Home+"/")
}

// Isolation is a way to keep a command apart from the worker's host.
type Isolation string

// IsolationExec runs the command as a process of the host. IsolationMicroVM
// starts a virtual machine for each run, and IsolationContainer a container.
const (
	IsolationExec      Isolation = "exec"
	IsolationMicroVM   Isolation = "microvm"
	IsolationContainer Isolation = "container"
)

func (Isolation) words() []string {
	return wordsOf(IsolationExec, IsolationMicroVM, IsolationContainer)
}

// Class is a kind of jobs. A worker has slots of their own for the runs of ClassHeavy, so
// that they never take those of other jobs.
type Class string

// The classes.
const (
	ClassNormal Class = "normal"
	ClassHeavy  Class = "heavy"
)

func (Class) words() []string { return wordsOf(ClassNormal, ClassHeavy) }

// AtOnce returns how many runs of the job may be unfinished at a time before Overlap decides
// about further ones, and 0 if there may be any number. With Each, Overlap decides host by host instead.
func (j *Job) AtOnce() int {
	if j.Each != "" {
		return 0
	}
	switch j.Overlap {
	case OverlapAllow:
		return j.MaxParallel
	case OverlapReplace:
		return 1
	case OverlapSkip, OverlapQueue:
	}
	return max(j.MaxParallel, 1)
}

// Overlap is the policy for due times that come while a run of the job has not
// ended.
type Overlap string

// The overlap policies. Replace cancels the unfinished run and then starts the
// new one.
const (
	OverlapAllow   Overlap = "allow"
	OverlapSkip    Overlap = "skip"
	OverlapQueue   Overlap = "queue"
	OverlapReplace Overlap = "replace"
)

func (Overlap) words() []string {
	return wordsOf(OverlapAllow, OverlapSkip, OverlapQueue, OverlapReplace)
}

// OnLost is the policy for a started run whose worker was lost.
type OnLost string

// LostRetry runs it again (at least once). LostFail does not (at most once).
const (
	LostRetry OnLost = "retry"
	LostFail  OnLost = "fail"
)

func (OnLost) words() []string { return wordsOf(LostRetry, LostFail) }

// WorkerExit is the policy for a started command whose worker ends.
type WorkerExit string

// ExitEnd ends the command. ExitKeep lets it go on, and the next process of the worker
// takes it over.
const (
	ExitEnd  WorkerExit = "end"
	ExitKeep WorkerExit = "keep"
)

func (WorkerExit) words() []string { return wordsOf(ExitEnd, ExitKeep) }

// CatchUpPolicy says which due times run that passed while no scheduler could
// decide them.
type CatchUpPolicy string

// The catch-up policies. CatchUpLast runs only the latest missed due time.
const (
	CatchUpNone CatchUpPolicy = "none"
	CatchUpLast CatchUpPolicy = "last"
	CatchUpAll  CatchUpPolicy = "all"
)

func (CatchUpPolicy) words() []string { return wordsOf(CatchUpNone, CatchUpLast, CatchUpAll) }

const defaultWindow = time.Hour

// CatchUp is a catch-up policy.
type CatchUp struct {
	Policy CatchUpPolicy `json:"policy"`
	Window time.Duration `json:"window_ms,omitzero"`
}

// Fields declares the fields of a catch-up policy.
func (c *CatchUp) Fields(yield func(Field) bool) {
	window := defaultWindow
	if c.Policy == CatchUpNone {
		window = 0
	}
	Declare(yield, []Field{
		{
			Name: "policy", Value: &c.Policy, Version: Version1, Required: true, Default: CatchUpLast,
			Help: "Which missed runs are made up for after an outage. With `policy: last`, a nightly job still runs once after a short outage.",
		},
		{Name: "window", Value: &c.Window, Version: Version1, Default: window, Help: "How late a missed run may still start."},
	})
}

// Backoff determines the wait before attempt n+1: Initial × Factor^(n-1), at
// most Max, then changed by up to ± Jitter (0 to 1) of itself.
type Backoff struct {
	Initial time.Duration `json:"initial_ms,omitzero"`
	Factor  float64       `json:"factor,omitzero"`
	Max     time.Duration `json:"max_ms,omitzero"`
	Jitter  float64       `json:"jitter,omitzero"`
}

// Fields declares the fields of a backoff.
func (b *Backoff) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "initial", Value: &b.Initial, Version: Version1, Default: 10 * time.Second, Help: "The wait before the second attempt."},
		{
			Name: "factor", Value: &b.Factor, Version: Version1, Default: 2.0, Min: 1, Max: MaxFactor, Hint: "1 always waits the same time, 2 doubles the wait each time",
			Help: "The wait grows by this factor with each attempt.",
		},
		{Name: "max", Value: &b.Max, Version: Version1, Default: time.Hour, Help: "The longest wait."},
		{Name: "jitter", Value: &b.Jitter, Version: Version1, Default: 0.2, Max: 1, Hint: "0.2 spreads the wait by 20 %", Help: "The fraction by which a wait is randomly shortened or lengthened."},
	})
}
