package firststart

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/docker"
)

// TestImages starts Compose in a clone with the line endings of Git for Windows, and with umask 077.
// The engine cannot reach a registry, so images-local builds the images.
func TestImages(t *testing.T) {
	need(t, "first-images", "dockerd", "debootstrap", "mvn")
	if err := exec.CommandContext(t.Context(), "docker", "compose", "version").Run(); err != nil {
		t.Skip("SKIPPED: Docker's plugin compose is not installed")
	}
	dir := t.TempDir()
	engine := docker.Start(t)
	term := terminal{dir: filepath.Join(dir, "origin"), env: os.Environ()}.with("UMASK=077", "DOCKER_HOST=unix://"+engine.Socket, "MAKEFLAGS=")
	unpack(t, term.dir, "022")
	term.run(t, `git init -q; git add -f .; git -c user.name=test -c user.email=test@example.org commit -qm all
		git clone -q -c core.autocrlf=true . ../clone`)
	term.dir = filepath.Join(dir, "clone")
	require.Equal(t, "700\n", term.run(t, "stat -c %a deploy/docker/kafka/start"))
	term.run(t, `make images-local IMAGES="kafka scheduler server worker"`)

	term.run(t, "chmod -R a+rX deploy examples") // for the mounts, as docs/operating/compose.md says
	await := term.start(t, readmeLine(t, "docker compose up"))
	await("hello from worker-a")
	await("report written by worker-b")
	health := term.run(t, "docker compose up --wait --no-recreate >/dev/null 2>&1; docker compose ps")
	require.Equal(t, 8, strings.Count(health, "(healthy)"), health)
	require.Contains(t, term.run(t, "docker compose exec -T server belfry token create me --role admin"), "belfry_")
}
