package view

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestMessage(t *testing.T) {
	short := strings.NewReplacer(`<code class="command">`, "[", "</code>", "]")
	for text, want := range map[string]string{
		`start one with "belfry scheduler"; see docs/a/b.md#c`: `start one with [belfry scheduler]; see <a href="/docs/a/b.md#c">docs/a/b.md#c</a>`,
		`grant the rights that belfry acls scheduler prints`:   `grant the rights that [belfry acls scheduler] prints`,
		`belfry logs JOB --host a.b, and then belfry run x`:    `[belfry logs JOB --host a.b], and then [belfry run x]`,
		`raise --output-budget (belfry dead list).`:            `raise [--output-budget] ([belfry dead list]).`,
		`run "belfry pause <b>" on topic belfry.jobs of "<i>"`: `run [belfry pause &lt;b&gt;] on topic belfry.jobs of &#34;&lt;i&gt;&#34;`,
	} {
		require.Equal(t, want, short.Replace(string(Message(text))))
	}
}

func TestFirstClauseAsASentence(t *testing.T) {
	for text, want := range map[string]string{
		`server "a: b" cannot send notices to "chat": 404 Not Found: <html>`: `Server "a: b" cannot send notices to "chat"`,
		`cluster east has no live worker, so these jobs wait: a, b. More`:    `Cluster east has no live worker, so these jobs wait: a, b`,
		`backup is stalled: its run hangs`:                                   `Job backup is stalled`,
		`jobs.yaml is broken (line 3: tab); fix it`:                          `jobs.yaml is broken`,
		`The token expires at 12:30.`:                                        `The token expires at 12:30`,
	} {
		require.Equal(t, want, Sentence(FirstClause(text)))
	}
}
