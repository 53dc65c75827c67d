package exec

import (
	"context"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/lookup"
	"github.com/belfry-cron/belfry/internal/worker/keeper"
)

// Check returns an error if this machine lacks the user, an env file, the working directory or the program of c.
func Check(ctx context.Context, c *executor.Attempt) error {
	who, err := new(accounts).find(c.User)
	if err != nil {
		return err
	}
	args, _ := c.Arguments()
	s, err := resolve(ctx, c, args, who, func(string, []byte) {})
	if err != nil {
		return err
	}
	if script := leadingPath(args); script != "" {
		_, err = lookup.Program([]string{script}, s.Env, s.Dir, nil)
	}
	return err
}

// leadingPath returns the path with which a shell's command line begins, as in "./backup.sh --all", or "".
// A word without a slash may be built into the shell.
func leadingPath(command []string) string {
	if len(command) != 3 || command[1] != "-c" || !strings.HasSuffix(command[0], "sh") {
		return ""
	}
	return strings.TrimSpace(regexp.MustCompile(`^\s*[\w.+-]*/[\w./+-]+(\s|$)`).FindString(command[2]))
}

// resolve looks up what the process of c needs on this machine.
func resolve(ctx context.Context, c *executor.Attempt, args []string, who account, out executor.Output) (s keeper.Spec, err error) {
	s = keeper.Spec{Args: args, Credential: who.credential}
	if s.Env, err = environment(ctx, c, who, out); err != nil {
		return s, err
	}
	if s.Dir, err = directory(c, who, out); err != nil {
		return s, err
	}
	s.File, err = lookup.Program(args, s.Env, s.Dir, func(file string) bool {
		_, err := readAs(ctx, who, "/bin/sh", "-c", `test -f "$1" && test -x "$1"`, "sh", file)
		return err == nil
	})
	return s, err
}

// environment returns the whole environment of the command. It takes only PATH and LANG
// from the worker's own, which may hold secrets.
func environment(ctx context.Context, c *executor.Attempt, a account, out executor.Output) ([]string, error) {
	env := []string{
		"PATH=" + workerPath(),
		"LANG=" + valueOr(os.Getenv("LANG"), "C.UTF-8"),
		"HOME=" + a.home,
		executor.UnbufferedPython,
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

// noHome is the home that Debian gives to accounts without one.
const noHome = "/nonexistent"

// directory returns the absolute path of the directory to run in; empty for the
// worker's own. It says in the output if a home is missing, except for an account that is meant to have none.
func directory(c *executor.Attempt, a account, out executor.Output) (string, error) {
	below, inHome := job.BelowHome(c.WorkingDir)
	switch {
	case c.WorkingDir == "" && c.User == "":
		return "", nil
	case inHome && below != "" && a.home == noHome: // on a worker that is root, a job without user runs as nobody
		return "", fmt.Errorf("working directory %q does not exist, because the user %s has no home. Set user, or use an absolute path", c.WorkingDir, a.name)
	case inHome && below != "":
		return lookup.Directory(filepath.Join("/", a.home, below))
	case c.WorkingDir != "" && !inHome:
		return lookup.Directory(c.WorkingDir)
	}
	dir := lookup.Home(a.home)
	hasNoHome := a.name == nobody || a.home == noHome
	if dir != a.home && !hasNoHome {
		out(executor.Stderr, fmt.Appendf(nil, "belfry: the command runs in /, because its home %s is not a folder\n", a.home))
	}
	return dir, nil
}
