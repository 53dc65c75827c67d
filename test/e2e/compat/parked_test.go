package compat

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// parkedJobs need version 7 of the records of jobs and runs. The timers of "expire" fail until the file "finish" exists.
const parkedJobs = `
  - name: greet
    schedule: ["0 0 1 1 *", "0 0 1 7 *"]
    env_file: greeting.env
    command: 'echo $GREETING >>greeted'
  - name: expire
    timers: {}
    env_file: greeting.env
    command: 'echo $BELFRY_TIMER_KEY $BELFRY_ATTEMPT >>attempts; test -e finish && echo $BELFRY_TIMER_KEY >>expired'
    retries: 1000
    retry_backoff: {initial: 10s, factor: 1}
`

// failingTimers is more than the 100 retries that a job's state holds, so some are parked at any time.
const failingTimers = 110

// TestUpgradeWithParkedRetries stops the members of a release one by one, so that it leaves parked retries,
// a replay that has not started, and a request that no scheduler has read. This tree's binary runs each of them once.
func TestUpgradeWithParkedRetries(t *testing.T) {
	t.Parallel()
	for _, r := range sampledReleases() {
		if !r.EnvFiles {
			continue
		}
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			c := newTopics(t)
			c.write("greeting.env", "GREETING=hello\n")
			c.start(released(t, r))
			scheduler, worker := c.members[0], c.members[1]
			token := query[struct{ Token string }](c, "token", "create", "ann", "--role", "admin").Token
			apply := []string{"apply", "-f", c.jobFile(parkedJobs)}
			c.belfry(apply...)
			greeting := c.belfry("run", "greet")
			c.awaitState("greet", greeting, "succeeded")
			keys := c.storeFailingTimers(token)

			require.NoError(t, worker.Leave(patience))
			c.post(token, "/runs/"+greeting+"/replay", "")
			c.await("the first replay", func() bool { return len(c.runs("greet")) == 2 })
			require.NoError(t, scheduler.Leave(patience))
			c.post(token, "/runs/"+greeting+"/replay", "")
			c.kill()
			require.Equal(t, 7, c.lastVersion("jobs", "greet"))
			require.Equal(t, 7, c.lastVersion("runs.cluster-a", greeting))
			require.Equal(t, 9, c.lastVersion("state", "greet"))
			require.Equal(t, 9, c.lastVersion("commands", "greet"))
			require.NotEmpty(t, c.parkedRetries())

			c.write("finish", "")
			c.start(current())
			require.NotRegexp(t, `(?m)^[-+~] `, c.belfry(apply...), "the same job file changes nothing")
			c.awaitSuccesses("greet", 3)
			c.awaitSuccesses("expire", failingTimers)
			require.Equal(t, "hello\nhello\nhello\n", c.read("greeted"))
			require.ElementsMatch(t, keys, strings.Fields(c.read("expired")))
			c.requireAttemptsInOrder()
			require.Empty(t, c.parkedRetries())
			c.requireAllReadable()
		})
	}
}

// storeFailingTimers sets the timers of "expire", and returns their keys when each has had an attempt.
func (c *cluster) storeFailingTimers(token string) (keys []string) {
	c.t.Helper()
	var requests []string
	for i := range failingTimers {
		keys = append(keys, fmt.Sprint("order-", i))
		requests = append(requests, fmt.Sprintf(`{"type": "set", "key": %q, "in": "1s"}`, keys[i]))
	}
	c.post(token, "/jobs/expire/timers", `{"requests": [`+strings.Join(requests, ",")+`]}`)
	c.await("the first attempts", func() bool { return strings.Count(c.read("attempts"), " 1\n") >= failingTimers })
	return keys
}

// post sends a request to the API. It repeats the request while the server does not yet know the token, the job or the run.
func (c *cluster) post(token, path, body string) {
	c.t.Helper()
	c.await("the server to accept "+path, func() bool {
		req, err := http.NewRequestWithContext(c.t.Context(), http.MethodPost, "http://"+c.http+"/api/v1"+path, strings.NewReader(body))
		require.NoError(c.t, err)
		req.Header.Set("Authorization", "Bearer "+token)
		req.Header.Set("Content-Type", "application/json")
		resp, err := (&http.Client{Timeout: patience}).Do(req)
		require.NoError(c.t, err)
		require.NoError(c.t, resp.Body.Close())
		switch resp.StatusCode {
		case http.StatusUnauthorized, http.StatusNotFound, http.StatusConflict:
			return false
		}
		require.Contains(c.t, []int{http.StatusOK, http.StatusAccepted}, resp.StatusCode, path)
		return true
	})
}

// lastVersion returns the version of the last record with a key.
func (c *cluster) lastVersion(topic, key string) int {
	c.t.Helper()
	var record struct {
		V int `json:"v"`
	}
	require.NoError(c.t, json.Unmarshal(c.lastRecords(topic, key)[0].Value, &record))
	return record.V
}

// parkedRetries returns the keys of the parked retries that are not deleted.
func (c *cluster) parkedRetries() map[string]bool {
	c.t.Helper()
	parked := map[string]bool{}
	for _, r := range c.records("timer-state") {
		key := string(r.Key)
		if r.Value == nil {
			delete(parked, key)
		} else if strings.HasPrefix(key, "~retry:") {
			parked[key] = true
		}
	}
	return parked
}

// awaitSuccesses waits until n runs of a job have succeeded, and requires that it has no others.
func (c *cluster) awaitSuccesses(job string, n int) {
	c.t.Helper()
	c.await(fmt.Sprintf("%d runs of %s to succeed", n, job), func() bool {
		return len(query[[]runInfo](c, "runs", "--job", job, "--state", "succeeded", "--limit", "0")) >= n
	})
	require.Len(c.t, c.runs(job), n)
}

// requireAttemptsInOrder requires that the attempts of each timer count up from 1, so that none was repeated or forgotten.
func (c *cluster) requireAttemptsInOrder() {
	c.t.Helper()
	attempts := map[string]int{}
	for line := range strings.Lines(c.read("attempts")) {
		key, _, _ := strings.Cut(line, " ")
		attempts[key]++
		require.Equal(c.t, fmt.Sprintln(key, attempts[key]), line)
	}
}
