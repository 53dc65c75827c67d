package web

import (
	"bufio"
	"context"
	"net/http"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// TestChangesBeforeAPageListens checks that a page is told about a change that came
// after the page was made and before it opened its stream.
func TestChangesBeforeAPageListens(t *testing.T) {
	live := newLive(t)
	ask := live.asker(t)
	turn := ""
	for page := ask("/jobs"); turn == "" && page.Scan(); {
		if found := regexp.MustCompile(`data-turn="(\d+)"`).FindStringSubmatch(page.Text()); found != nil {
			turn = found[1]
		}
	}
	require.NotEmpty(t, turn)
	before := live.site.env.Ingester.Sequence()
	live.succeeds(t, "etl/partners")
	require.Eventually(t, func() bool { return live.site.env.Ingester.Sequence() > before }, time.Minute, 10*time.Millisecond)

	for stream := ask("/changes?all=1&turn=" + turn); ; {
		require.True(t, stream.Scan(), "nothing was told")
		if strings.HasPrefix(stream.Text(), "event: changed") {
			return
		}
	}
}

// asker returns a function that requests a page or a stream. All end after a minute.
func (l *liveTown) asker(t *testing.T) func(path string) *bufio.Scanner {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return func(path string) *bufio.Scanner {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, l.url+path, nil)
		require.NoError(t, err)
		answer, err := new(http.Client).Do(r)
		require.NoError(t, err)
		t.Cleanup(func() { _ = answer.Body.Close() }) // a stream ends with the test
		return bufio.NewScanner(answer.Body)
	}
}

func TestOverviewIsToldOfANewMember(t *testing.T) {
	live := newLive(t)
	ask, path := live.asker(t), ""
	for page := ask("/"); path == "" && page.Scan(); {
		if found := regexp.MustCompile(`data-live="([^"]+)"`).FindStringSubmatch(page.Text()); found != nil {
			path = strings.ReplaceAll(found[1], "&amp;", "&")
		}
	}
	value, err := topic.EncodeHeartbeat(member.Heartbeat{ID: "new", Role: member.RoleWorker, Cluster: "cluster-a", Incarnation: 1, Seq: 1, At: time.Now()})
	live.add(live.names.Members(), 0, "new", value, err, time.Now())
	live.produce(t)
	for stream := ask(path); !strings.HasPrefix(stream.Text(), "event: changed"); {
		require.True(t, stream.Scan(), "nothing was told")
	}
}
