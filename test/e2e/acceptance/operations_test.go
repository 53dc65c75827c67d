package acceptance

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// prints waits until the output of a command matches a pattern.
func (i installation) prints(t *testing.T, pattern string, args ...string) {
	t.Helper()
	await(t, func() error {
		out, err := i.user.Run(t.Context(), args...)
		if !regexp.MustCompile(pattern).MatchString(out) {
			return errors.Join(fmt.Errorf("%q has no %q in %q", args, pattern, out), err)
		}
		return nil
	})
}

type holdAnswer struct {
	Until time.Time `json:"until"`
	Due   time.Time `json:"due"`
}

// hold runs pause or skip for one job.
func (i installation) hold(t *testing.T, args ...string) holdAnswer {
	var answers []holdAnswer
	require.NoError(t, json.Unmarshal([]byte(belfry(t, i.user, append(args, "-o", "json")...)), &answers))
	require.Len(t, answers, 1)
	return answers[0]
}

func (i installation) timedPause(t *testing.T) {
	retry(t, i.user, "apply", "-f", "testdata/holds.yaml")
	defer belfry(t, i.user, "delete", "held")

	until := i.hold(t, "pause", "held", "--for", "12s").Until
	i.prints(t, `"reason": "paused"`, "explain", "held", "-o", "json")
	await(t, func() error {
		latest := i.succeeded(t, "held", 1)[0].Due
		if latest < until.Format(time.RFC3339) {
			return fmt.Errorf("the latest run was due at %s, before the end of the pause", latest)
		}
		return nil
	})
}

func (i installation) skip(t *testing.T) {
	at := time.Now().Add(15 * time.Second).UTC().Truncate(time.Second)
	file := filepath.Join(t.TempDir(), "once.yaml")
	once := fmt.Sprintf(`jobs: [{name: once, cluster: cluster-a, schedule: "@at %s", command: "true"}]`, at.Format(time.RFC3339))
	require.NoError(t, os.WriteFile(file, []byte(once), 0o600))
	retry(t, i.user, "apply", "-f", file)

	require.Equal(t, at, i.hold(t, "skip", "once").Due)
	i.prints(t, `"reason": "paused: skip"`, "explain", "once", "-o", "json")
}

func (i installation) muteAndPauseAfterFailures(t *testing.T) {
	const notice = "paused after a failed run"
	belfry(t, i.user, "mute", "fragile", "--for", "1h")
	belfry(t, i.user, "run", "fragile")
	i.prints(t, "after a failed run", "show", "fragile")
	i.prints(t, `fragile.*hook \(muted\)`, "notices")
	require.NotContains(t, i.received(), "fragile")

	belfry(t, i.user, "mute", "fragile", "--undo")
	site.Await(t, patience, "the notice of the pause", func() bool { return strings.Contains(i.received(), notice) })
}

func (i installation) drain(t *testing.T) {
	host := i.succeeded(t, "everywhere", 1)[0].Hosts[0]
	belfry(t, i.user, "drain", host, "--wait")
	i.prints(t, "Worker "+host+" is drained", "status")
	belfry(t, i.user, "run", "everywhere", "--host", host)
	i.prints(t, "while "+host+" is drained", "explain", "everywhere")

	belfry(t, i.user, "undrain", host)
	i.succeeded(t, "everywhere", 2)
}

func (i installation) noticeOfOutput(t *testing.T) {
	belfry(t, i.user, "run", "chatty")
	site.Await(t, patience, "the notice of the output", func() bool { return strings.Contains(i.received(), "a warning in chatty") })
}

func (i installation) largeOutput(t *testing.T) {
	const secret = "pass42word"
	belfry(t, i.user, "run", "verbose")
	id := i.succeeded(t, "verbose", 1)[0].ID
	require.Equal(t, 2, strings.Count(belfry(t, i.user, "logs", id), secret), "the first one is beyond the default limit")

	belfry(t, i.user, "logs", id, "--delete", "--yes")
	await(t, func() error {
		shown := belfry(t, i.user, "logs", id) + belfry(t, i.user, "runs", "--job", "verbose", "-o", "json")
		if strings.Contains(shown, secret) {
			return errors.New("the output is still shown")
		}
		return nil
	})
}

func (i installation) localBlackout(t *testing.T) {
	i.prints(t, `"to": "2090-07-01T01:00:00Z"`, "show", "closed", "-o", "json")
}
