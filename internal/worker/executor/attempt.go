package executor

import (
	"encoding/json/v2"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/script"
	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
)

// Attempt is what an executor gets: one attempt of a run.
type Attempt struct {
	// Action is the run's, whole. The worker has lowered OutputLimit to its maximum.
	job.Action

	// SecretValues holds the values of Action.SecretNames, under the same keys. The worker
	// masks them in the output.
	SecretValues map[string]string

	// FilePasswords has the passwords among the variables of env_file, by the variable's name. The executor
	// that reads the files sets it, and masks them in the output.
	FilePasswords map[string][]string

	run.Values

	// OutputFile is the value of $BELFRY_OUTPUT. The executor sets it if the job declares outputs.
	OutputFile string
	// StepReport is the file in which a script names its failed step. The executor sets it if its Launch has steps.
	StepReport string

	// AllowedEnvFiles has the env_files of the worker's policy, if it has any. The worker has checked the paths
	// in the job, but only the executor learns where their links lead.
	AllowedEnvFiles []string

	Identity Identity

	// TraceParent names the attempt's span as in W3C Trace Context, if the worker exports traces.
	TraceParent string

	// TimeLeft returns when the command must be stopped if the worker is never heard again, because
	// another could then start in its place. It is nil if there is no such time.
	TimeLeft func() time.Duration

	// Lease is set if the executor's attempts are Adoptable.
	Lease Lease
}

// Variables returns the entries that Belfry adds to the environment: the identity, BELFRY_PARAM_*,
// BELFRY_NEEDS_*, BELFRY_OUTPUT, the path of the step report and TRACEPARENT.
func (a *Attempt) Variables() []string {
	entries := append(a.Identity.Variables(), a.Values.Variables()...)
	if a.OutputFile != "" {
		entries = append(entries, OutputVariable+"="+a.OutputFile)
	}
	if a.StepReport != "" {
		entries = append(entries, script.ReportVariable+"="+a.StepReport)
	}
	if a.TraceParent != "" {
		entries = append(entries, "TRACEPARENT="+a.TraceParent)
	}
	return entries
}

// OutputLimits returns how much of the attempt's output is kept.
func (a *Attempt) OutputLimits() Limits { return Limits{HeadBytes: int(a.OutputLimit)} }

// Placeholders returns the values for a call or a message. One that the run lacks is empty, as its
// variable would be in a shell.
func (a *Attempt) Placeholders() placeholder.Lookup {
	values := map[string]string{}
	for _, entry := range a.Variables() {
		variable, value, _ := strings.Cut(entry, "=")
		values[variable] = value
	}
	return func(name string) (string, bool) {
		variable := job.PlaceholderVariable(name)
		return values[variable], variable != ""
	}
}

// TimerJSON returns the default body of a call or a message. It is "" unless the job has timers.
func (a *Attempt) TimerJSON() string {
	if a.Timers == nil {
		return ""
	}
	text, _ := json.Marshal(struct { // never fails for what was read from JSON
		Job    string            `json:"job"`
		Key    string            `json:"key"`
		Due    time.Time         `json:"due"`
		Params map[string]string `json:"params"`
	}{a.Identity.Job, a.TimerKey, a.Identity.Due.UTC(), a.ParamValues}, json.Deterministic(true))
	return string(text)
}

// Identity names the run and the attempt. A command finds it in BELFRY_JOB,
// BELFRY_RUN_ID, BELFRY_ATTEMPT, BELFRY_DUE (RFC 3339, UTC), BELFRY_DUE_LOCAL,
// BELFRY_DUE_DATE, BELFRY_PREVIOUS_DUE, BELFRY_PREVIOUS_DUE_DATE, BELFRY_TRIGGER,
// BELFRY_FENCE, BELFRY_CLUSTER and BELFRY_WORKER.
type Identity struct {
	Job     string
	RunID   string
	Attempt int
	Due     time.Time
	Fence   int64
	Cluster string
	Worker  string

	// DueOffset, PreviousDue and PreviousDueOffset are as in run.Run. Trigger is the result of its StartedBy.
	DueOffset         time.Duration
	PreviousDue       time.Time
	PreviousDueOffset time.Duration
	Trigger           string
}

// Variables returns the identity's entries for the environment.
func (i Identity) Variables() []string {
	local := withOffset(i.Due, i.DueOffset)
	entries := []string{
		"BELFRY_JOB=" + i.Job,
		"BELFRY_RUN_ID=" + i.RunID,
		"BELFRY_ATTEMPT=" + strconv.Itoa(i.Attempt),
		"BELFRY_DUE=" + i.Due.UTC().Format(time.RFC3339Nano),
		"BELFRY_DUE_LOCAL=" + local.Format(time.RFC3339Nano),
		"BELFRY_DUE_DATE=" + local.Format(time.DateOnly),
		"BELFRY_FENCE=" + strconv.FormatInt(i.Fence, 10),
		"BELFRY_CLUSTER=" + i.Cluster,
		"BELFRY_WORKER=" + i.Worker,
		"BELFRY_TRIGGER=" + i.Trigger,
	}
	if i.PreviousDue.IsZero() {
		return entries
	}
	return append(entries,
		"BELFRY_PREVIOUS_DUE="+i.PreviousDue.UTC().Format(time.RFC3339Nano),
		"BELFRY_PREVIOUS_DUE_DATE="+withOffset(i.PreviousDue, i.PreviousDueOffset).Format(time.DateOnly),
	)
}

func withOffset(t time.Time, offset time.Duration) time.Time {
	return t.In(time.FixedZone("", int(offset/time.Second)))
}

// Output takes a command's output. Calls for one stream come in order; calls for the
// two streams may overlap. p is valid only during the call. If Output blocks, the
// command does in the end, too.
type Output func(stream string, p []byte)

// The streams of a command.
const (
	Stdout = "stdout"
	Stderr = "stderr"
)
