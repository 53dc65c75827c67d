package compose

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// terminal runs the manual's commands in a folder with a compose.yaml.
type terminal struct {
	t       *testing.T
	dir     string
	project string
	env     []string
}

// newTerminal returns a terminal whose Compose project is removed after the test.
func newTerminal(t *testing.T, dir string) *terminal {
	if os.Getenv(composeVariable) == "" {
		t.Skip("make suite NAME=compose runs it")
	}
	term := &terminal{t: t, dir: dir, project: fmt.Sprintf("belfry-%s-%d", strings.ToLower(t.Name()), os.Getpid())}
	term.env = append(os.Environ(), "COMPOSE_PROJECT_NAME="+term.project)
	if out, err := term.try("docker version; docker compose version"); err != nil {
		t.Skipf("\nNOTHING WAS TESTED: this needs a Docker engine, and Compose v2 or later\n%s", out)
	}
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(term.try("docker compose ps -a; docker compose logs --tail 25"))
		}
		term.run("docker compose --profile '*' down -v -t 1")
	})
	return term
}

// skipUnlessItBuilds skips a test that has Compose build an image. Recent versions need buildx for that, and older ones do not.
func (term *terminal) skipUnlessItBuilds() {
	const emptyBuild = `printf %s 'services: {probe: {build: {dockerfile_inline: "FROM scratch\nLABEL probe=1"}}}' >probe.yaml
		docker compose -f probe.yaml build
		docker image rm "$COMPOSE_PROJECT_NAME-probe"`
	probe := *term
	probe.dir = term.t.TempDir()
	out, err := probe.try(emptyBuild)
	if err != nil && strings.Contains(out, "buildx") {
		term.t.Skipf("\nNOTHING WAS TESTED: this version of Compose needs a recent docker buildx\n%s", out)
	}
}

func (term *terminal) command(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "sh", "-ec", script)
	cmd.Dir, cmd.Env, cmd.WaitDelay = term.dir, term.env, time.Minute
	return cmd
}

func (term *terminal) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), 10*time.Minute) // it also runs after the test
	defer cancel()
	out, err := term.command(ctx, script).CombinedOutput()
	return string(out), err
}

func (term *terminal) run(script string) string {
	term.t.Helper()
	out, err := term.try(script)
	require.NoError(term.t, err, "%s\n%s", script, out)
	return out
}

// await repeats a script until its output matches a regular expression.
func (term *terminal) await(script, pattern string) {
	term.t.Helper()
	wanted := regexp.MustCompile("(?m)" + pattern)
	require.Eventually(term.t, func() bool {
		out, _ := term.try(script)
		return wanted.MatchString(out)
	}, 4*time.Minute, 2*time.Second, "waiting for %s in the output of %s", pattern, script)
}

// fetch returns the status and the body of a GET request, with a token unless that is empty.
func fetch(t *testing.T, client *http.Client, url, token string) (status int, body string) {
	t.Helper()
	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	if token != "" {
		request.Header.Set("Authorization", "Bearer "+token)
	}
	response, err := client.Do(request)
	require.NoError(t, err)
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(text)
}
