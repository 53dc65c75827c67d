package workflows

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

func TestPush(t *testing.T) {
	r := newHub(t).act("ci.yml", "push", "refs/heads/main", map[string]any{})
	require.NoError(t, r.err, r.log)
	require.Equal(t, []string{".ci/run"}, r.starting(".ci/run"))
	require.Len(t, r.starting("make images"), 1)
	require.Len(t, r.starting("actions/cache/save"), 1)
}

func TestPullRequest(t *testing.T) {
	h := newHub(t)
	base := h.commit("base")
	h.commit("deploy/helm/changed")
	payload := map[string]any{"pull_request": map[string]any{"base": map[string]any{"sha": base}}}
	r := h.act("ci.yml", "pull_request", "refs/pull/1/merge", payload, "--var", "KUBERNETES_RUNNER=own", "-P", "own=-self-hosted")
	require.NoError(t, r.err, r.log)
	require.Equal(t, []string{".ci/run", ".ci/run ship"}, r.starting(".ci/run"), "the gate and what the change concerns, but nothing on the self-hosted runner")
	require.Contains(t, r.log, "The suite kubernetes did not run")
	require.Empty(t, r.starting("actions/cache/save"))
}

func TestSchedule(t *testing.T) {
	h := newHub(t)
	h.write("clone/.ci/suites", `lint        | gate-lint  | 9 | lint | | *
fuzz        | go         | 9 | a    | |
firecracker | machines   | 9 | b    | |
kubernetes  | kubernetes | 9 | c    | |
`)
	h.commit("changed")
	inFork := func(fork bool) result {
		payload := map[string]any{"repository": map[string]any{"fork": fork}}
		return h.act("ci.yml", "schedule", "refs/heads/main", payload, "--var", "KUBERNETES_RUNNER=own", "-P", "own=-self-hosted")
	}
	r := inFork(false)
	require.NoError(t, r.err, r.log)
	require.Equal(t, []string{".ci/run", ".ci/run fuzz", ".ci/run kubernetes"}, r.starting(".ci/run"))
	require.Contains(t, r.log, "The suite firecracker did not run")
	require.Len(t, r.starting("govulncheck"), 2)

	r = inFork(true)
	require.Empty(t, strings.Join(r.calls, ""), r.log)
}

func TestTag(t *testing.T) {
	h := newHub(t)
	for _, c := range []struct {
		tag      string
		movesDev bool
	}{{"v1.10.0", true}, {"v1.11.0-rc.1", false}, {"v1.9.1", false}} {
		commit := h.commit(c.tag)
		h.tag(c.tag)
		r := h.act("release.yml", "push", "refs/tags/"+c.tag, map[string]any{})
		require.NoError(t, r.err, r.log)

		require.Equal(t, []string{".ci/run"}, r.starting(".ci/run"))
		require.Contains(t, r.calls, "go run ./tools/zones -check")
		images := r.starting("docker buildx build --push")
		require.Len(t, images, 8)
		for _, image := range images {
			require.Regexp(t, `--tag ghcr.io/acme/[a-z-]+:`+c.tag[1:]+" ", image)
			require.Equal(t, c.movesDev, strings.Contains(image, ":dev "), image)
		}
		require.Len(t, r.starting("go run github.com/goreleaser/"), 1)
		require.Len(t, r.starting("helm push"), 4)
		require.Contains(t, r.calls, "helm push out/belfry-"+c.tag[1:]+".tgz oci://ghcr.io/acme/charts")
		require.Contains(t, h.run("git", "ls-remote", "origin", "refs/tags/client/"+c.tag), commit)
	}
}

func TestTagWhoseGateFails(t *testing.T) {
	h := newHub(t)
	h.commit("fail-gate")
	h.tag("v1.2.3")
	r := h.act("release.yml", "push", "refs/tags/v1.2.3", map[string]any{})
	require.Error(t, r.err, r.log)
	require.Equal(t, []string{".ci/run"}, r.starting(".ci/run"))
	for _, publishing := range []string{"docker", "go run", "helm"} {
		require.Empty(t, r.starting(publishing))
	}
	require.Empty(t, h.run("git", "ls-remote", "origin", "refs/tags/client/*"))
}

// TestSkippedSuiteFailsOnGitHub uses the real .ci/run, for a suite that needs what no machine has.
func TestSkippedSuiteFailsOnGitHub(t *testing.T) {
	h := newHub(t)
	h.run("cp", repo.Path(t, ".ci/run"), ".ci/run")
	h.standIn("bin/id", "echo 1000") // as root, it would try to install packages
	h.write("clone/.ci/suites", "exotic | go | 9 | a | no-such-program |\n")
	require.Contains(t, h.run(".ci/run", "exotic"), "SKIPPED")

	out, err := h.command("env", "GITHUB_ACTIONS=true", ".ci/run", "exotic").CombinedOutput()
	require.Error(t, err, string(out))
	require.Contains(t, string(out), "the suite exotic did not run")
}
