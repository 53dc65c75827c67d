package roles

import (
	"cmp"
	"fmt"
	"runtime"

	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// commandFlags say what commands get and may use.
type commandFlags struct {
	ruleFlags
	Limits        string   `enum:"required,best_effort" default:"best_effort" env:"BELFRY_LIMITS" help:"What to do if this host cannot limit the memory and CPU of commands: \"required\" refuses to start, \"best_effort\" runs them without limits."`
	CPUs          float64  `name:"cpus" placeholder:"N" env:"BELFRY_CPUS" help:"Total CPUs that runs can reserve (default: all CPUs of the host)."`
	Memory        string   `placeholder:"SIZE" env:"BELFRY_MEMORY" help:"Total memory that runs can reserve, such as 12Gi (default: no limit)."`
	RunCPU        float64  `name:"run-cpu" placeholder:"N" env:"BELFRY_RUN_CPU" help:"Default CPU share of a run, in CPUs."`
	RunMemory     string   `placeholder:"SIZE" env:"BELFRY_RUN_MEMORY" help:"Default memory limit of a run, such as 512Mi."`
	RunPids       int      `placeholder:"N" env:"BELFRY_RUN_PIDS" help:"Default limit on the number of processes of a run."`
	RunDisk       string   `placeholder:"SIZE" env:"BELFRY_RUN_DISK" help:"Default limit on the size of a file that a run writes."`
	MaxOutput     string   `placeholder:"SIZE" env:"BELFRY_MAX_OUTPUT" help:"Maximum output kept per attempt, even if the job's output_limit is higher (default: 64Mi)."`
	OutputBudget  string   `placeholder:"SIZE" env:"BELFRY_OUTPUT_BUDGET" help:"Output that one job can store in an hour on this worker. Beyond it, runs keep only their last lines (default: 64Mi, or --max-output if that is more)."`
	SecretsDir    string   `placeholder:"DIR" env:"BELFRY_SECRETS_DIR" help:"Folder with secrets. The secret db/password is read from DIR/db/password."`
	SecretsHelper []string `placeholder:"ARG" env:"BELFRY_SECRETS_HELPER" help:"Program, with arguments, that gets the name of a secret and prints its value."`
}

// commands returns the settings.
func (f *commandFlags) commands(s *cmdutil.Session) (app.Commands, error) {
	c := app.Commands{
		RequireLimits: f.Limits == "required",
		Room:          claim.Capacity{CPU: cmp.Or(f.CPUs, float64(runtime.NumCPU())), Run: job.Resources{CPU: f.RunCPU, Pids: f.RunPids}},
		Secrets:       secret.Source{Folder: f.SecretsDir, Helper: f.SecretsHelper, Variables: s.Secrets, Guard: new(blocking.Guard)},
	}
	for _, size := range []struct {
		flag, text string
		into       *job.Size
	}{
		{"--memory", f.Memory, &c.Room.Memory},
		{"--run-memory", f.RunMemory, &c.Room.Run.Memory},
		{"--run-disk", f.RunDisk, &c.Room.Run.Disk},
		{"--max-output", f.MaxOutput, &c.MaxOutput},
		{"--output-budget", f.OutputBudget, &c.OutputBudget},
	} {
		if size.text == "" {
			continue
		}
		var err error
		if *size.into, err = job.ParseSize(size.text); err != nil {
			return c, fmt.Errorf("%s: %w", size.flag, err)
		}
	}
	if f.MaxOutput != "" && c.MaxOutput < job.DefaultOutputLimit {
		return c, fmt.Errorf("--max-output: %s is less than the minimum of %s", f.MaxOutput, job.DefaultOutputLimit)
	}
	if f.OutputBudget != "" && c.OutputBudget < job.DefaultOutputLimit {
		return c, fmt.Errorf("--output-budget: %s is less than the minimum of %s", f.OutputBudget, job.DefaultOutputLimit)
	}
	if min(f.CPUs, f.RunCPU, float64(f.RunPids)) < 0 {
		return c, fmt.Errorf("--cpus %v, --run-cpu %v and --run-pids %d: none may be negative", f.CPUs, f.RunCPU, f.RunPids)
	}
	var err error
	if c.Rules, err = f.rules(); err != nil {
		return c, err
	}
	return c, nil
}
