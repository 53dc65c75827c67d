package api

import (
	"encoding/json"
	"net/http"
	"os/exec"
	"path/filepath"
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// mortal is a server that the test kills.
type mortal struct {
	w       *world
	name    string
	url     string
	process *exec.Cmd
}

func (m *mortal) start() {
	m.w.t.Helper()
	m.process = exec.Command(m.w.belfry, "server", "--http", m.url[len("http://"):], "--data", filepath.Join(m.w.dir, m.name), "--name", m.name)
	m.process.Dir, m.process.Env = m.w.dir, m.w.env
	require.NoError(m.w.t, m.process.Start())
}

func (m *mortal) kill() {
	m.w.t.Helper()
	require.NoError(m.w.t, m.process.Process.Kill())
	require.Error(m.w.t, m.process.Wait(), "it was killed")
}

// get returns the server's answer, or nil.
func (m *mortal) get(path string) map[string]any {
	r, err := http.NewRequestWithContext(m.w.t.Context(), http.MethodGet, m.url+"/api/v1"+path, nil)
	require.NoError(m.w.t, err)
	r.Header.Set("Authorization", "Bearer "+m.w.token)
	answer, err := new(http.Client).Do(r)
	if err != nil {
		return nil
	}
	defer func() { _ = answer.Body.Close() }() // it was read
	var body map[string]any
	if answer.StatusCode != http.StatusOK || json.NewDecoder(answer.Body).Decode(&body) != nil {
		return nil
	}
	delete(body, "$schema") // contains the server's name
	return body
}

// TestTwoServersAgree kills two servers repeatedly while jobs run. In the end,
// both must give the same answers.
func TestTwoServersAgree(t *testing.T) {
	const runs = 10
	rounds := 6
	if testing.Short() {
		rounds = 3
	}
	w := newWorld(t)
	servers := []*mortal{{w: w, name: "one", url: "http://" + site.FreeAddress(t)}, {w: w, name: "two", url: "http://" + site.FreeAddress(t)}}
	for _, s := range servers {
		s.start()
		t.Cleanup(func() { s.kill() })
	}
	for round := range rounds {
		for range runs {
			require.NoError(t, w.command("run", "backup").Run())
		}
		servers[round%2].kill()
		servers[round%2].start()
	}
	require.NoError(t, w.command("run", "often").Run()) // it fails, which leaves a dead letter
	require.NoError(t, w.command("pause", "often").Run())

	for path, least := range map[string]int{
		"/runs?job=backup&state=succeeded&limit=500": rounds * runs, "/runs?job=often&limit=500": 1, "/dead?limit=500": 1, "/jobs/backup/definitions": 1,
	} {
		site.Await(t, time.Minute, "the same answer to "+path, func() bool {
			one, two := servers[0].get(path), servers[1].get(path)
			return entries(one) >= least && reflect.DeepEqual(one, two)
		})
	}
}

// entries returns the number of elements in all lists of an answer.
func entries(answer map[string]any) int {
	n := 0
	for _, value := range answer {
		if list, ok := value.([]any); ok {
			n += len(list)
		}
	}
	return n
}
