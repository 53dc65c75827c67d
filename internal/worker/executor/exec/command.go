package exec

import (
	"context"
	"os"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
)

// environment returns the whole environment of the command. It takes only PATH and LANG
// from the worker's own, which may hold secrets.
func environment(ctx context.Context, c *executor.Attempt, a account, out executor.Output) ([]string, error) {
	env := []string{
		"PATH=" + workerPath(),
		"LANG=" + valueOr(os.Getenv("LANG"), "C.UTF-8"),
		"HOME=" + a.home,
	}
	if a.name != "" {
		env = append(env, "USER="+a.name, "LOGNAME="+a.name)
	}
	env, err := withEnvFiles(ctx, env, c, a, out)
	if err != nil {
		return nil, err
	}
	return c.Environment(env)
}

func workerPath() string { return valueOr(os.Getenv("PATH"), "/usr/local/bin:/usr/bin:/bin") }

func valueOr(value, fallback string) string {
	if value == "" {
		return fallback
	}
	return value
}

// directory returns the absolute path of the directory to run in; empty for the
// worker's own.
func directory(c *executor.Attempt, a account) (string, error) {
	switch {
	case c.WorkingDir == "" && c.User == "":
		return "", nil
	case c.WorkingDir == "" || c.WorkingDir == job.Home:
		return lookup.Home(a.home), nil
	}
	return lookup.Directory(c.WorkingDir)
}
