package workflows

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// hub stands in for GitHub. It has a bare repository, and a clone with the workflows of this tree.
type hub struct {
	t          *testing.T
	dir, clone string
	// actions has the flags that make act use the stand-ins for setup-go and cache.
	actions []string
}

func newHub(t *testing.T) *hub {
	t.Helper()
	if os.Getenv("BELFRY_TEST_WORKFLOWS") == "" {
		t.Skip("THE WORKFLOWS ARE NOT TESTED: run make suite NAME=workflows")
	}
	h := &hub{t: t, dir: t.TempDir()}
	h.clone = filepath.Join(h.dir, "clone")
	require.NoError(t, os.Mkdir(h.clone, 0o755))
	h.run("sh", "-c", `tar -C "$0" -c .github .ci deploy examples | tar -x`, repo.Path(t, "."))

	h.standIn("clone/.ci/run", `[ ! -e fail-gate ]`)
	for _, program := range []string{"docker", "go", "govulncheck", "make"} {
		h.standIn("bin/"+program, "")
	}
	h.standIn("bin/sudo", `case $1 in --preserve-env=*) shift; exec "$@" ;; esac`)
	helm, err := exec.LookPath("helm")
	require.NoError(t, err)
	h.standIn("bin/helm", fmt.Sprintf(`[ "$1" != package ] || exec %q "$@"`, helm))
	h.standInForActions()

	h.run("git", "init", "--bare", "--initial-branch=main", filepath.Join(h.dir, "Acme", "belfry"))
	h.run("git", "init", "--initial-branch=main")
	h.run("git", "remote", "add", "origin", "file://"+h.dir+"/Acme/belfry")
	h.commit("README.md")
	return h
}

// standIn writes a script that records its call, and then runs body.
func (h *hub) standIn(name, body string) {
	h.write(name, fmt.Sprintf("#!/bin/sh\necho %s \"$@\" >>%q\n%s\n", strings.TrimPrefix(strings.TrimPrefix(name, "bin/"), "clone/"), h.dir+"/calls", body))
}

// standInForActions writes an action that only records its call for each one that ci.yml pins.
func (h *hub) standInForActions() {
	workflow, err := os.ReadFile(filepath.Join(h.clone, ".github/workflows/ci.yml"))
	require.NoError(h.t, err)
	for _, match := range regexp.MustCompile(`uses: (actions/(?:setup-go|cache))(/\w+)?@(\w+)`).FindAllStringSubmatch(string(workflow), -1) {
		repository, folder, commit := match[1], match[2], match[3]
		step := fmt.Sprintf("echo %s%s >>%s/calls", repository, folder, h.dir)
		h.write(repository+folder+"/action.yml", fmt.Sprintf("runs: {using: composite, steps: [{shell: sh, run: %q}]}\n", step))
		h.actions = append(h.actions, "--local-repository", fmt.Sprintf("file://%[1]s/%[2]s@%[3]s=%[1]s/%[2]s", h.dir, repository, commit))
	}
}

func (h *hub) write(name, content string) {
	file := filepath.Join(h.dir, name)
	require.NoError(h.t, os.MkdirAll(filepath.Dir(file), 0o755))
	require.NoError(h.t, os.WriteFile(file, []byte(content), 0o755))
}

// command returns a command in the clone, with an empty home and without the variables of this process.
func (h *hub) command(program string, args ...string) *exec.Cmd {
	cmd := exec.CommandContext(h.t.Context(), program, args...)
	cmd.Dir = h.clone
	cmd.Env = []string{
		"PATH=" + h.dir + "/bin:" + os.Getenv("PATH"), "HOME=" + h.dir,
		"ACT_DISABLE_VERSION_CHECK=1", "DOCKER_HOST=unix://" + h.dir + "/no-engine",
		"GIT_AUTHOR_NAME=test", "GIT_AUTHOR_EMAIL=test@example.org", "GIT_COMMITTER_NAME=test", "GIT_COMMITTER_EMAIL=test@example.org",
	}
	return cmd
}

func (h *hub) run(program string, args ...string) string {
	h.t.Helper()
	out, err := h.command(program, args...).CombinedOutput()
	require.NoError(h.t, err, "%s %v: %s", program, args, out)
	return strings.TrimSpace(string(out))
}

// commit adds an empty file to the clone, commits and pushes it, and returns the commit.
func (h *hub) commit(file string) string {
	h.write("clone/"+file, "")
	h.run("git", "add", ".")
	h.run("git", "commit", "-m", "add "+file)
	h.run("git", "push", "origin", "main")
	return h.run("git", "rev-parse", "HEAD")
}

func (h *hub) tag(name string) {
	h.run("git", "tag", "--annotate", "--message", name, name)
	h.run("git", "push", "origin", name)
}

// result is what one run of a workflow has done.
type result struct {
	err   error
	log   string
	calls []string
}

// starting returns the recorded calls that begin with prefix, sorted.
func (r result) starting(prefix string) []string {
	calls := slices.DeleteFunc(slices.Clone(r.calls), func(call string) bool { return !strings.HasPrefix(call, prefix) })
	slices.Sort(calls)
	return calls
}

// act runs a workflow for an event on the clone's commit. It runs as an ordinary user, as on GitHub's runners.
func (h *hub) act(workflow, event, ref string, payload map[string]any, flags ...string) result {
	h.t.Helper()
	payload["ref"] = ref
	encoded, err := json.Marshal(payload)
	require.NoError(h.t, err)
	h.write("event.json", string(encoded))
	h.write("calls", "")

	const isolated = `ip link set lo up && exec unshare --map-user=1000 --map-group=1000 act "$@"`
	args := []string{
		"--map-root-user", "--net", "sh", "-c", isolated, "sh", event, "-W", ".github/workflows/" + workflow, "-e", h.dir + "/event.json",
		"-P", "ubuntu-24.04=-self-hosted", "--container-daemon-socket", "-", "--no-cache-server", "--action-offline-mode", "--artifact-server-addr", "127.0.0.1",
		"-s", "GITHUB_TOKEN=made-up", // or act would ask gh for a real one
		"--env", "GITHUB_SERVER_URL=file://" + h.dir, "--env", "GITHUB_REPOSITORY=Acme/belfry", "--env", "GITHUB_REPOSITORY_OWNER=Acme",
		"--env", "GITHUB_REF=" + ref, "--env", "SHA_REF=" + h.run("git", "rev-parse", "HEAD"),
	}
	out, failed := h.command("unshare", slices.Concat(args, h.actions, flags)...).CombinedOutput()
	calls, err := os.ReadFile(filepath.Join(h.dir, "calls"))
	require.NoError(h.t, err)
	return result{err: failed, log: string(out), calls: strings.Split(string(calls), "\n")}
}
