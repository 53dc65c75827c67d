package run

import (
	"strconv"
	"time"
)

// NoExitCode is the ExitCode of an attempt that has none.
const NoExitCode = -1

// MaxRetryAfter is the longest RetryAfter that shards honour.
const MaxRetryAfter = time.Hour

// Outcome is how one attempt ended.
type Outcome struct {
	// State is succeeded, failed, timed_out, cancelled or lost.
	State State `json:"state" bound:"word"`

	// ExitCode is the exit code of the command. It is NoExitCode if a signal ended
	// it, if it never started, or if there is a Status. Signal is the name of that
	// signal, such as "SIGKILL". If a script exits with 0 after a failed step, ExitCode is that of the step.
	ExitCode int    `json:"exit_code" bound:"exitCode"`
	Signal   string `json:"signal,omitempty" bound:"word"`

	// Status says in at most 64 bytes how an attempt ended that is not a command,
	// such as "HTTP 503".
	Status string `json:"status,omitempty" bound:"word"`

	// StartFailure says why the command could not be started: not found, not
	// executable, unknown user, no such directory.
	StartFailure string `json:"start_failure,omitempty" bound:"maxText"`

	// Reason says why the attempt was cancelled or lost, or why it has failed if the
	// exit code of the command does not say so.
	Reason string `json:"reason,omitempty" bound:"maxText"`

	// Killed names the first programs that the command left running, and that Belfry has stopped.
	Killed string `json:"killed,omitempty" bound:"maxText"`
	// Daemons names the first programs that have left the command's session, and live on.
	Daemons string `json:"daemons,omitempty" bound:"maxText"`

	// Remarks are what the worker knows beside the cause.
	Remarks Remarks `json:"remarks,omitzero" required:"false"`
	// Processes are those that live on. They are only for the worker, which counts them.
	Processes []Process `json:"-"`

	// Permanent says that another attempt would fail too, so the run ends. RetryAfter is the
	// least wait before the next attempt.
	Permanent  bool          `json:"permanent,omitzero"`
	RetryAfter time.Duration `json:"retry_after_ms,omitzero" bound:"job.MaxDuration"`

	StartedAt time.Time     `json:"started_at,omitzero"`
	EndedAt   time.Time     `json:"ended_at,omitzero"`
	CPUTime   time.Duration `json:"cpu_ms,omitzero" bound:"count"`
	// Held is for how long in between a hold kept a run on several hosts from continuing.
	Held time.Duration `json:"held_ms,omitzero" bound:"count"`

	// PeakMemoryBytes is the peak resident memory of all processes of the
	// command. It is zero if the host cannot tell.
	PeakMemoryBytes int64 `json:"peak_memory_bytes,omitzero" bound:"count"`

	// OutputBytes counts everything that the command wrote, and OutputCutBytes
	// the part that was not kept. Tail is the end of the output, at most 4 KiB
	// of valid UTF-8.
	OutputBytes    int64  `json:"output_bytes,omitzero" bound:"count"`
	OutputCutBytes int64  `json:"output_cut_bytes,omitzero" bound:"count"`
	Tail           string `json:"tail,omitempty" bound:"maxTail"`

	// Outputs are the values that the attempt wrote for the jobs that need it. A failure may lack some.
	Outputs map[string]string `json:"outputs,omitempty" bound:"outputs"`

	// StderrLine is the line of stderr that CauseIn has chosen, if the attempt did not
	// succeed. Tail may end otherwise, because the order of two pipes is a race.
	// After a success, it is a line that reports an error. Readers call Cause and PrintedError.
	StderrLine string `json:"stderr_line,omitempty" bound:"maxText"`
}

// Remarks help to understand an outcome. Why words them.
type Remarks struct {
	// RanToEnd says that the script went on after its failed step, and exited with a code of success.
	RanToEnd bool `json:"ran_to_end,omitzero"`
	// InLoopList says that this step makes the list of a for, where "set -e" does not stop the script.
	InLoopList bool `json:"in_loop_list,omitzero"`
	// Redirected says where a failed command has sent its output, as in "run.log on worker a".
	Redirected string `json:"redirected,omitempty" bound:"maxText"`
	// EarlierDaemons names the daemons that earlier runs of the job had left on the worker, if the attempt has failed.
	EarlierDaemons string `json:"earlier_daemons,omitempty" bound:"maxText"`
	// StoppedDaemons names the daemons that Belfry has stopped, because those of MaxDaemonRuns runs were alive.
	StoppedDaemons string `json:"stopped_daemons,omitempty" bound:"maxText"`
}

// MaxDaemonRuns is how many runs of a job may have living daemons on one worker, unless the job has linger.
const MaxDaemonRuns = 20

// Process identifies a process on a worker's host, also after another one has got its number.
type Process struct {
	PID int
	// Born is its start, in ticks since the host has booted.
	Born int64
}

// Exit returns what a table shows for the end of the attempt: its status, signal or
// exit code, or "" if it could not be started. Ending says it in a sentence.
func (o *Outcome) Exit() string {
	switch {
	case o == nil || o.StartFailure != "":
		return ""
	case o.Status != "":
		return o.Status
	case o.Signal != "":
		return o.Signal
	}
	return strconv.Itoa(o.ExitCode)
}

// Output is a piece of a run's output: a record in output.<cluster>.
type Output struct {
	V       int       `json:"v"`
	Run     ID        `json:"run"`
	Attempt int       `json:"attempt" bound:"small"`
	Fence   int64     `json:"fence" bound:"count"`
	Seq     int       `json:"seq" bound:"count"`
	At      time.Time `json:"at"`

	// Stream is "stdout" or "stderr". Data is what the command wrote, in base64
	// as JSON. CutBytes is how many bytes were left out at this point. Last
	// marks the end of the attempt's output.
	Stream   string `json:"stream,omitempty" bound:"word"`
	Data     []byte `json:"data,omitempty" bound:"maxChunk"`
	CutBytes int64  `json:"cut_bytes,omitzero" bound:"count"`
	Last     bool   `json:"last,omitzero"`

	Unknown map[string]any `json:",embed"`
}

// Duration returns how long the attempt took.
func (o *Outcome) Duration() time.Duration { return o.EndedAt.Sub(o.StartedAt) - o.Held }

// RemoveJump moves EndedAt so that a jump of the clock does not count as the duration. The worker calls it after an attempt that
// it has followed for elapsed, by its monotonic clock, while its wall clock was set by jump. The outcome stays as it is if its times
// do not include the jump: that may have come while an image was pulled, or they are those of a Kubernetes cluster.
func (o *Outcome) RemoveJump(jump, elapsed time.Duration) {
	if o.StartedAt.IsZero() || jump.Abs() < time.Second {
		return
	}
	took := o.EndedAt.Sub(o.StartedAt)
	corrected := took - jump
	if corrected >= 0 && (corrected-elapsed).Abs() < (took-elapsed).Abs() {
		o.EndedAt = o.EndedAt.Add(-jump)
	}
}
