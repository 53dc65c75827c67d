package compose

import (
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestRootFile runs the README's command. It uses a new tag, so Compose must build the images.
func TestRootFile(t *testing.T) {
	var images []string
	t.Cleanup(func() { // after the containers are gone
		for _, image := range images {
			_ = exec.Command("docker", "image", "rm", image).Run() // its build may have failed
		}
	})
	term := newTerminal(t, repo.Path(t, "."))
	term.skipUnlessItBuilds()
	term.env = append(term.env, "TAG="+term.project)
	for _, name := range []string{"KAFKA", "SERVER", "PROMETHEUS", "ALERTMANAGER"} {
		term.env = append(term.env, fmt.Sprintf("PORT_%s=%d", name, site.FreePort(t)))
	}
	images = strings.Fields(term.run("docker compose config --images"))
	command, _, _ := strings.Cut(repo.CodeBlock(t, "README.md", "docker compose up"), "\n")
	log := term.attach(command)

	for _, line := range []string{
		"^worker-a[12].*hello from worker-a", "^worker-b.*report written by worker-b", "^worker-b.*sometimes-fails", "^retry-a.*this job always fails",
	} {
		term.await("cat "+log, line)
	}
	term.await("docker compose exec server belfry dead list", "always-fails")
	require.Equal(t, 8, strings.Count(term.run("docker compose ps"), "(healthy)"))

	token := term.run(strings.TrimSpace(repo.CodeBlock(t, "docs/operating/compose.md", "token create")) + " 2>/dev/null")
	jobsURL := term.run("printf http://localhost:$PORT_SERVER/api/v1/jobs")
	status, _ := fetch(t, new(http.Client), jobsURL, "")
	require.Equal(t, http.StatusUnauthorized, status)
	_, body := fetch(t, new(http.Client), jobsURL, strings.TrimSpace(token))
	require.Contains(t, body, "sometimes-fails")

	term.run("docker compose --profile observability up -d prometheus alertmanager")
	const query = "curl -s http://127.0.0.1:$PORT_PROMETHEUS/api/v1/query --data-urlencode "
	term.await(query+"'query=sum(min by (instance) (up))'", `"10"`) // each container
	term.await("curl -s http://127.0.0.1:$PORT_ALERTMANAGER/api/v2/alerts", "Watchdog")
	t.Log(term.run(query + "'query=count by (alertname) (ALERTS)'"))
}

// attach runs a `docker compose up` in the foreground until the test ends. Once the containers
// are created, it returns the file with the output.
func (term *terminal) attach(command string) (log string) {
	t := term.t
	log = filepath.Join(t.TempDir(), "log")
	cmd := term.command(t.Context(), "exec >"+log+" 2>&1 "+command)
	cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
	require.NoError(t, cmd.Start())
	ended := make(chan string, 1)
	go func() { ended <- fmt.Sprint(cmd.Wait()) }()
	t.Cleanup(func() { <-ended })
	var text []byte
	site.Await(t, 20*time.Minute, "the build", func() bool {
		text, _ = os.ReadFile(log)
		return len(ended) > 0 || strings.Contains(string(text), "Attaching to")
	})
	require.Empty(t, ended, "%s", text)
	return log
}
