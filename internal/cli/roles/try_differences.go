package roles

import (
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// noteDifferences says in what the attempt r differs from a real run of j.
func noteDifferences(s *cmdutil.Session, j *job.Job, r *run.Run) {
	if fields := ignoredFields(j, r); len(fields) > 0 {
		s.Note("ignoring %s", strings.Join(fields, ", "))
	}
	if r.Kind() != job.KindExec {
		return
	}
	if os.Geteuid() == 0 && r.User == "" {
		s.Note("running as root. A worker without --allow-root would run the command as nobody")
	}
	if program := privateProgram(&r.Action); program != "" {
		s.Note("warning: %s is found through your PATH, which a worker's service does not have. Use its full path, or set PATH in the job's env", program)
	}
}

// ignoredFields returns the fields of j that a real run would obey, other than those that say when it is due.
func ignoredFields(j *job.Job, r *run.Run) (names []string) {
	for _, field := range []struct {
		name  string
		isSet bool
	}{
		{"each", j.Each != ""},
		{"hosts", len(j.Hosts) > 0},
		{"runs_on", len(j.RunsOn) > 0},
		{"needs", len(j.Needs) > 0},
		{"depends_on_past", j.DependsOnPast},
		{"lock", j.Lock != ""},
		{"blackouts", len(j.Blackouts) > 0},
		{"paused", j.Paused},
		{"retries", j.Retries > 0},
		{"notify", len(j.Notify) > 0},
		{"linger", j.Linger},
		{"on_worker_exit", j.OnWorkerExit == job.ExitKeep},
		{"user", j.User != r.User},
	} {
		if field.isSet {
			names = append(names, field.name)
		}
	}
	return names
}

// canRunAs reports whether this process may start a command as the user with that name or number.
func canRunAs(name string) bool {
	if os.Geteuid() == 0 {
		return true
	}
	own, err := user.Current()
	return err == nil && slices.Contains([]string{own.Username, own.Uid}, name)
}

// privateProgram returns the path of a program that a command finds outside of systemd's PATH, or "". Commands
// inherit PATH from their worker, so a tool in ~/bin is found by try and is missing in production.
func privateProgram(a *job.Action) string {
	if a.Env["PATH"] != "" {
		return ""
	}
	servicePath := []string{"/usr/local/sbin", "/usr/local/bin", "/usr/sbin", "/usr/bin", "/sbin", "/bin"}
	firstWords := regexp.MustCompile(`(?:^|[;&|(\n])\s*([\w.+-]+)`)
	for _, match := range firstWords.FindAllStringSubmatch(a.Summary(), -1) {
		path, err := exec.LookPath(match[1])
		if err == nil && !slices.Contains(servicePath, filepath.Dir(path)) {
			return path
		}
	}
	return ""
}
