package job

import (
	"cmp"
	"strings"
	"time"
)

// Action is what a run does, and under which limits. Job and run.Run both embed it: the shard
// copies it whole from the one to the other, and the worker passes it to an executor.
type Action struct {
	Command    []string          `json:"command"`
	Stdin      string            `json:"stdin,omitzero"`
	Env        map[string]string `json:"env,omitempty"`
	User       string            `json:"user,omitzero"`
	Secrets    map[string]string `json:"secrets,omitempty"`
	WorkingDir string            `json:"working_dir,omitzero"`
	Linger     bool              `json:"linger,omitzero"`
	Isolation  Isolation         `json:"isolation,omitzero"`
	Image      string            `json:"image,omitzero"`
	Resources  Resources         `json:"resources,omitzero"`
	Class      Class             `json:"class,omitzero"`
	Timeout    time.Duration     `json:"timeout_ms,omitzero"`

	// Each of these stands in place of Command. Copies of an action share them, so nothing may
	// change what they point to.
	HTTP       *HTTP       `json:"http,omitzero"`
	Kafka      *Message    `json:"kafka,omitzero"`
	Kubernetes *Kubernetes `json:"kubernetes,omitzero"`

	Volumes []string          `json:"volumes,omitempty"`
	Network string            `json:"network,omitzero"`
	RunsOn  map[string]string `json:"runs_on,omitempty"`
	Params  Params            `json:"params,omitempty"`
	Outputs []string          `json:"outputs,omitempty"`
	Timers  *Timers           `json:"timers,omitzero"`

	ExitCodes ExitCodes `json:"exit_codes,omitzero"`
	EnvFile   []string  `json:"env_file,omitempty"`

	OutputLimit Size `json:"output_limit_bytes,omitzero"`

	Shell            string        `json:"shell,omitzero"`
	LastExitCodeOnly bool          `json:"last_exit_code_only,omitzero"`
	StopSignal       Signal        `json:"stop_signal,omitzero"`
	StopGrace        time.Duration `json:"stop_grace_ms,omitzero"`
	// NoLinger is `linger: false` in a job file, which is not the same as leaving that field out.
	NoLinger bool `json:"no_linger,omitzero"`
}

// DefaultOutputLimit is how much of the beginning of its output an attempt keeps, unless its job asks for more.
const DefaultOutputLimit = MiB

// Fields declares the fields of an action.
func (a *Action) Fields(yield func(Field) bool) {
	Declare(yield, []Field{
		{Name: "command", Value: &a.Command, For: AllActions, Version: Version1, PerJob: true, Max: MaxArgs, RecordLimit: MaxArgs, Help: "The program and its arguments. In a job file, a single string runs with `/bin/sh -c`."},
		{
			Name: "shell", Value: &a.Shell, For: Commands, Version: Version11, Max: maxShell, Unset: "`/bin/sh`", Page: "jobs/scripts.md#choosing-the-shell",
			Help: "The interpreter of a `command` that is a string, with its options, such as `bash -e`. A first line with `#!` overrides it.",
		},
		{
			Name: "last_exit_code_only", Value: &a.LastExitCodeOnly, For: Commands, Version: Version11, Page: "jobs/scripts.md#failed-steps",
			Help: "If true, only the exit code of the whole script counts. Otherwise the run also fails if a step of the script fails.",
		},
		{Name: "http", Value: &a.HTTP, For: AllActions, Version: Version3, PerJob: true, Page: "jobs/http.md", Help: "An HTTP request, in place of `command`."},
		{Name: "kafka", Value: &a.Kafka, For: AllActions, Version: Version3, PerJob: true, Page: "jobs/kafka-messages.md", Help: "A Kafka message, in place of `command`."},
		{Name: "kubernetes", Value: &a.Kubernetes, For: AllActions, Version: Version3, PerJob: true, Page: "jobs/kubernetes-jobs.md", Help: "A Kubernetes Job, in place of `command`."},
		{Name: "params", Value: &a.Params, For: AllActions, Version: Version3, Max: MaxParams, Page: "jobs/parameters.md", Help: "Parameters that users may set when they run the job, by name."},
		{
			Name: "outputs", Value: &a.Outputs, For: CommandsAndPods, Version: Version4, PerJob: true, Max: MaxOutputs, MaxEntry: maxOutputName, RecordLimit: 100, Page: "jobs/needs.md#outputs",
			Help: "The names of the values that a run writes to `$BELFRY_OUTPUT` for the jobs that depend on it.",
		},
		{Name: "timers", Value: &a.Timers, For: AllActions, Version: Version5, PerJob: true, Page: "jobs/timers.md", Help: "Lets applications set timers. Each timer runs the job once, at its time."},
		{Name: "runs_on", Value: &a.RunsOn, For: AllActions, Version: Version3, Max: MaxWorkerLabels, Page: "jobs/resources.md#which-worker-takes-a-job", Help: "The labels that a worker must have to run the job."},
		{Name: "stdin", Value: &a.Stdin, For: Commands, Version: Version1, Sensitive: SensitiveValue, Help: "The command's standard input."},
		{Name: "env", Value: &a.Env, For: CommandsAndPods, Version: Version1, Sensitive: SensitiveValue, Max: MaxEnv, Help: "Environment variables. Names that begin with `BELFRY_` are reserved. To use a secret as a value, write `{secret: NAME}` in a job file."},
		{
			Name: "env_file", Value: &a.EnvFile, For: Commands, Version: Version7, Max: MaxEnvFiles, RecordLimit: 100, Page: "jobs/secrets.md#a-file-of-variables",
			Help: "Files of `NAME=value` lines on the worker, read at each start. The field `env` overrides their variables.",
		},
		{Name: "secrets", Value: &a.Secrets, For: CommandsAndPods, Version: Version2, RecordOnly: true, Help: "The names of secrets by the names of variables. The worker looks the values up when it starts the command."},
		{Name: "working_dir", Value: &a.WorkingDir, For: Commands, Version: Version1, Unset: "the worker's working directory. If `user` is set, that user's home folder (`/` for `nobody`)", Help: "The folder in which the command runs: an absolute path, or one in the user's home, such as `~` or `~/shop`."},
		{Name: "user", Value: &a.User, For: Commands, Version: Version1, Unset: "the worker's user. A worker that runs as root uses `nobody` instead, unless it is `belfry up` or has `--allow-root`", Help: "The user who runs the command."},
		{
			Name: "linger", Value: &a.Linger, For: CommandsButContainers, Version: Version1, Page: "jobs/scripts.md#background-processes",
			Unset: "daemons live on. Other background processes are stopped, and the run fails",
			Help:  "If true, background processes keep running after the command exits. If false, they are all stopped, which is no failure.",
		},
		{Name: "no_linger", Value: &a.NoLinger, For: CommandsButContainers, Version: Version11, RecordOnly: true, Help: "The job file says `linger: false`."},
		{
			Name: "isolation", Value: &a.Isolation, For: Commands, Version: Version1, Default: IsolationExec, Implied: true, Page: "jobs/isolation.md",
			Help: "Where the command runs: directly on the worker's host, or in a new container or virtual machine.",
		},
		{Name: "image", Value: &a.Image, For: Commands, Version: Version1, Max: MaxImage, Unset: "the worker's", Help: "The OCI image of the container or virtual machine. A container requires one."},
		{Name: "volumes", Value: &a.Volumes, For: Containers, Version: Version3, Max: maxVolumes, MaxEntry: MaxLabel, RecordLimit: 1000, Help: "The volumes to mount in the container. The worker's policy file defines their names."},
		{Name: "network", Value: &a.Network, For: Containers, Version: Version3, Max: MaxLabel, Help: "The container's network. The worker's policy file must allow it."},
		{Name: "resources", Value: &a.Resources, For: Commands, Version: Version1, Unset: "the worker's", Page: "jobs/resources.md", Help: "The CPU, memory and other limits of one run."},
		{
			Name: "class", Value: &a.Class, For: Commands, Version: Version1, Default: ClassNormal, Implied: true, Page: "jobs/resources.md#long-jobs-beside-short-ones",
			Help: "Set this to `heavy` for demanding jobs. Workers limit those separately, with `--heavy-slots`.",
		},
		{Name: "timeout", Value: &a.Timeout, For: AllActions, Version: Version1, Unset: "no limit; `" + FormatDuration(DefaultHTTPTimeout) + "` for `http`", Help: "How long an attempt may run before it is stopped."},
		{
			Name: "stop_signal", Value: &a.StopSignal, For: Commands, Version: Version11, Unset: "`SIGTERM`, or the stop signal of a container's image", Page: "jobs/scripts.md#stopping-a-command",
			Help: "The signal that asks the command to exit, after a timeout or a cancellation.",
		},
		{
			Name: "stop_grace", Value: &a.StopGrace, For: CommandsAndPods, Version: Version11, NotEmpty: true, Min: float64(time.Second), Max: float64(MaxStopGrace),
			Unset: "`10s`, or the grace period of a Kubernetes template", Page: "jobs/scripts.md#stopping-a-command",
			Help: "How long the command has to exit after that signal. Then it is killed.",
		},
		{Name: "exit_codes", Value: &a.ExitCodes, For: CommandsAndPods, Version: Version6, Page: "jobs/jobs.md#exit-codes", Help: "What exit codes other than 0 mean."},
		{
			Name: "output_limit", Value: &a.OutputLimit, For: CommandsAndPods, Version: Version8, Default: DefaultOutputLimit, Implied: true, Min: float64(DefaultOutputLimit), Max: float64(GiB),
			Page: "jobs/output.md#how-much-is-kept", Help: "The most output that is stored for each attempt. The first part is kept. The worker's `--max-output` is the upper limit.",
		},
	})
}

// variant is one of the things that an action can do.
type variant struct {
	field string
	given bool // whether the action has the field
	kind  Kind
	check func(*Checker, *Job) // finds the problems that the declarations of fields do not
}

// variants lists what an action can do; a valid one does exactly one of these. A new variant is
// a pointer to a Group of settings as a field of Action, and a line here.
func (a *Action) variants() [4]variant {
	return [...]variant{
		{"http", a.HTTP != nil, KindHTTP, (*Checker).http},
		{"kafka", a.Kafka != nil, KindKafka, (*Checker).message},
		{"kubernetes", a.Kubernetes != nil, KindKubernetes, (*Checker).kubernetes},
		{"command", len(a.Command) > 0, Kind(cmp.Or(a.Isolation, IsolationExec)), (*Checker).command},
	}
}

// variant returns what a does. An action that does nothing counts as a command that is missing.
func (a *Action) variant() (v variant) {
	for _, v = range a.variants() {
		if v.given {
			break
		}
	}
	return v
}

// action checks that j does one thing, and its settings for that.
func (c *Checker) action(j *Job) {
	first := j.variant()
	for _, v := range j.variants() {
		if v.given && v.field != first.field {
			c.fail(v.field, "the job also has "+first.field+", and can do only one of them", "remove one, or make two jobs")
		}
	}
	first.check(c, j)
	c.placeholders(j)
	c.exitCodes(&j.ExitCodes)
	c.unused(j)
}

// Kind returns the name of the executor that a needs.
func (a *Action) Kind() Kind { return a.variant().kind }

// Empty reports whether a has nothing to do: no command, and nothing in its place.
func (a *Action) Empty() bool { return !a.variant().given && a.Isolation != IsolationContainer }

// SecretNames returns the names of all secrets that a needs, by variable, by header, or under
// SignSecret. The caller must not change the map.
func (a *Action) SecretNames() map[string]string {
	if a.HTTP != nil {
		return a.HTTP.secretNames()
	}
	return a.Secrets
}

// Summary returns what a does, for lists and messages. It leaves out the query of a URL, which
// may hold a token.
func (a *Action) Summary() string {
	switch {
	case a.HTTP != nil:
		address, _, _ := strings.Cut(a.HTTP.URL, "?")
		return a.RequestMethod() + " " + address
	case a.Kafka != nil:
		return "Kafka message to " + a.Kafka.Topic
	case a.Kubernetes != nil:
		return "Kubernetes Job from " + a.Kubernetes.From + " in " + a.Kubernetes.Namespace
	case len(a.Command) == 0 && a.Image != "":
		return "entry point of " + a.Image
	case a.isText():
		return a.Command[2]
	}
	return strings.Join(a.Command, " ")
}

// Detail returns the Summary of a call or a container, with the container's image. It returns "" for other commands.
func (a *Action) Detail() string {
	switch kind := a.Kind(); {
	case kind == KindContainer && len(a.Command) > 0:
		return a.Summary() + " in a container of " + a.Image
	case kind == KindContainer, kind.IsCall():
		return a.Summary()
	}
	return ""
}

// Outline returns as much of a as Detail and Summary need, and its runs_on. It leaves out what is sensitive or may be large.
func (a *Action) Outline() Action {
	outline := Action{Command: a.Command, Kubernetes: a.Kubernetes, RunsOn: a.RunsOn}
	switch {
	case a.HTTP != nil:
		outline.HTTP = &HTTP{Method: Method(a.RequestMethod()), URL: a.HTTP.URL}
	case a.Kafka != nil:
		outline.Kafka = &Message{Topic: a.Kafka.Topic}
	case a.Isolation == IsolationContainer:
		outline.Isolation, outline.Image = a.Isolation, a.Image
	}
	return outline.WithoutSensitive()
}
