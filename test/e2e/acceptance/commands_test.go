package acceptance

import (
	"bytes"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

const patience = 4 * time.Minute

// need returns the variable with which a suite enables a test, or skips the test.
func need(t *testing.T, variable, suite string) string {
	if os.Getenv(variable) == "" {
		t.Skipf("SKIPPED: make suite NAME=%s runs it", suite)
	}
	return os.Getenv(variable)
}

// newSite returns a belfry with a home of its own and these variables. A failed test shows the logs of its members.
func newSite(t *testing.T, env ...string) *site.Site {
	dir := t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	s := &site.Site{Bin: bin, Dir: dir, Env: append(env, "PATH="+os.Getenv("PATH"), "HOME="+dir, "TMPDIR="+dir, "BELFRY_LOG_LEVEL=warn", "BELFRY_QUIET=true", "BELFRY_DRAIN=1s")}
	t.Cleanup(func() {
		s.Stop()
		for _, name := range s.Names() {
			if log, _ := os.ReadFile(filepath.Join(dir, name+".log")); t.Failed() {
				t.Logf("%s:\n%s", name, log[max(0, len(log)-3000):])
			}
		}
	})
	return s
}

func start(t *testing.T, s *site.Site, name string, args ...string) {
	p, err := s.Start(name, args...)
	require.NoError(t, err)
	t.Cleanup(func() { require.NoError(t, p.Leave(patience)) })
}

// await repeats try until it succeeds.
func await(t *testing.T, try func() error) {
	t.Helper()
	limit := time.Now().Add(patience)
	for err := try(); err != nil; err = try() {
		require.True(t, time.Now().Before(limit), "after %s: %v", patience, err)
		site.Until(t, time.Now().Add(500*time.Millisecond))
	}
}

// belfry runs a command that must succeed, and returns its output.
func belfry(t *testing.T, s *site.Site, args ...string) string {
	t.Helper()
	out, err := s.Run(t.Context(), args...)
	require.NoError(t, err)
	return strings.TrimSpace(out)
}

// retry repeats a command until it succeeds, and returns its output.
func retry(t *testing.T, s *site.Site, args ...string) (out string) {
	t.Helper()
	await(t, func() (err error) {
		out, err = s.Run(t.Context(), args...)
		return err
	})
	return out
}

func awaitMember(t *testing.T, s *site.Site, name string) {
	t.Helper()
	await(t, func() error {
		if listed := retry(t, s, "members"); !strings.Contains(listed, name) {
			return fmt.Errorf("%s is not among\n%s", name, listed)
		}
		return nil
	})
}

// program returns a function that runs another program with further arguments, and returns its output.
func program(t *testing.T, words ...string) func(args ...string) string {
	return func(args ...string) string {
		t.Helper()
		var stderr bytes.Buffer
		cmd := exec.Command(words[0], words[1:]...)
		cmd.Args, cmd.Stderr = append(cmd.Args, args...), &stderr
		out, err := cmd.Output()
		require.NoError(t, err, "%s\n%s%s", cmd, out, &stderr)
		return strings.TrimSpace(string(out))
	}
}

// writeTargets returns a folder with notices.yaml, whose target "hook" is at address. Containers can read it.
func writeTargets(t *testing.T, address string) string {
	dir := t.TempDir()
	host, _, _ := strings.Cut(address, ":")
	targets := fmt.Sprintf("targets: {hook: {kind: webhook, url: 'http://%s', secret_file: secret}}\nallow: [%s]\n", address, host)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "notices.yaml"), []byte(targets), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "secret"), []byte("sixteen bytes and more"), 0o644))
	return dir
}
