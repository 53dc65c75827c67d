package exec

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/policy"
	"github.com/belfry-cron/belfry/internal/core/text/dotenv"
	"github.com/belfry-cron/belfry/internal/core/text/redact"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

// withEnvFiles returns the entries of base with the variables of the files of c, and sets c.FilePasswords.
// Errors quote no content.
func withEnvFiles(ctx context.Context, base []string, c *executor.Attempt, who account, out executor.Output) ([]string, error) {
	paths := c.EnvFilePaths()
	if len(paths) == 0 {
		return base, nil
	}
	variables := map[string]string{}
	for _, entry := range base {
		name, value, _ := strings.Cut(entry, "=")
		variables[name] = value
	}
	for _, path := range paths {
		data, err := readEnvFile(ctx, who, path, c.AllowedEnvFiles)
		if err == nil {
			err = dotenv.Parse(data, variables)
		}
		if err != nil {
			return nil, fmt.Errorf("env_file %s: %w", path, err)
		}
	}
	var entries []string
	c.FilePasswords = map[string][]string{}
	for _, name := range job.SortedKeys(variables) {
		// A command takes BELFRY_PARAM_X for a value that Belfry has checked. The attempt does not
		// fail, because other programs may share the file and need such a name.
		if strings.HasPrefix(name, job.VariablePrefix) {
			out(executor.Stderr, fmt.Appendf(nil, "belfry: %s in env_file is ignored, because names that begin with %s are reserved\n", name, job.VariablePrefix))
			continue
		}
		entries = append(entries, name+"="+variables[name])
		if passwords := redact.Passwords(name, variables[name]); len(passwords) > 0 {
			c.FilePasswords[name] = passwords
		}
	}
	return entries, nil
}

// maskFilePasswords returns out behind a mask for the passwords of c's env files. Run calls it once the files are
// read, and calls flush when the command has ended.
//
// The mask knows the secrets too. If a password is a part of a secret, the worker's own mask would no longer
// recognise the rest.
func maskFilePasswords(c *executor.Attempt, out executor.Output) (masked executor.Output, flush func()) {
	if len(c.FilePasswords) == 0 {
		return out, func() {}
	}
	mask := secret.NewMask(c.SecretValues, out, slices.Concat(slices.Collect(maps.Values(c.FilePasswords))...)...)
	return mask.Output, mask.Close
}

// nameAndRead prints the real path of the file $1, a newline and a NUL, and then its first $2 bytes. It asks
// for the path of the open file, because the owner of a link could change it between a check and the read.
// macOS has no /proc, so it resolves the name there.
const nameAndRead = `exec 3<"$1"
if [ -d /proc/self/fd ]; then readlink /proc/self/fd/3; else readlink -f "$1"; fi &&
printf '\0' && exec head -c "$2" <&3`

// readEnvFile reads a file with the rights of the account. Unless allowed is empty, the file's real path must match one of its patterns.
func readEnvFile(ctx context.Context, who account, path string, allowed []string) ([]byte, error) {
	limit := strconv.Itoa(dotenv.MaxBytes + 1)
	if len(allowed) == 0 {
		return readAs(ctx, who, "head", "-c", limit, "--", path)
	}
	printed, err := readAs(ctx, who, "/bin/sh", "-c", nameAndRead, "sh", path, limit)
	if err != nil {
		return nil, err
	}
	name, data, _ := bytes.Cut(printed, []byte("\n\x00"))
	target := strings.TrimSuffix(string(name), " (deleted)") // a deployment has just replaced the file
	rule := policy.Policy{EnvFiles: allowed}
	if !rule.ListsEnvFile(target) {
		return nil, fmt.Errorf("a link leads to %q, which env_files in the worker's policy does not list", target)
	}
	return data, nil
}

// readAs lets a process of the account read a file. The kernel then applies all of that user's
// rights, and /proc/self is not the worker.
func readAs(ctx context.Context, who account, program string, args ...string) ([]byte, error) {
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env = []string{"LC_ALL=C", "PATH=" + workerPath()}
	cmd.SysProcAttr = &syscall.SysProcAttr{Credential: who.credential}
	data, err := cmd.Output()
	exit, exited := errors.AsType[*exec.ExitError](err)
	switch {
	case err == nil:
		return data, nil
	case ctx.Err() != nil:
		return nil, context.Cause(ctx)
	case !exited || len(exit.Stderr) == 0:
		return nil, fmt.Errorf("reading it with %s: %w", program, err)
	}
	complaint := string(exit.Stderr)
	why := strings.ToLower(strings.TrimSpace(complaint[strings.LastIndexByte(complaint, ':')+1:]))
	return nil, fmt.Errorf("reading it as %s: %s", valueOr(who.name, "the worker's user"), why)
}
