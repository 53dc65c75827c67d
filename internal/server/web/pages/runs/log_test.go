package runs

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

func TestUnfinishedLinesContinue(t *testing.T) {
	r := newLogRenderer()
	require.Empty(t, r.add(run.Output{Attempt: 1, Data: []byte("10 %\r20 %")}))
	require.Equal(t, []logLine{{HTML: "20 %"}}, r.unfinished())
	require.Equal(t, []logLine{{HTML: "20 % done"}}, r.add(run.Output{Attempt: 1, Data: []byte(" done\n")}))
	require.Empty(t, r.unfinished())
}

func TestATailBeginsWithAWholeLine(t *testing.T) {
	tail := history.Tail{Before: 100, Chunks: []run.Output{{Attempt: 1, Data: []byte("1;31mrest\nwhole\n")}}}
	require.Equal(t, []logLine{{HTML: "whole"}}, renderTail(tail))
}

func TestLaterLines(t *testing.T) {
	page, err := newLogPage(url.Values{"after": {"10"}})
	require.NoError(t, err)
	page.add(make([]logLine, 2*LogPageLines))
	require.Equal(t, 11, page.lines[0].position)
	require.Contains(t, string(page.markup()), fmt.Sprintf(`data-after="%d"`, 10+LogPageLines))
}

func TestADownloadSeparatesAttempts(t *testing.T) {
	var text strings.Builder
	out := logFile{w: &text, notes: true}
	out.writeTail(&history.RunDetail{Tail: history.Tail{Chunks: []run.Output{{Attempt: 1, Data: []byte("a")}, {Attempt: 2, Data: []byte("b")}}}})
	require.Equal(t, "a\n[belfry: attempt 2]\nb", text.String())
}
