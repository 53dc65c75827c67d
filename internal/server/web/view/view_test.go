package view

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

func TestRemediesLinkToTheManual(t *testing.T) {
	require.EqualValues(t, `&lt;b&gt;; see <a href="/docs/kafka.md#topics">docs/kafka.md#topics</a>.`, Message("<b>; see docs/kafka.md#topics."))
}

func TestWordsForTimes(t *testing.T) {
	berlin, err := tzdata.Load("Europe/Berlin")
	require.NoError(t, err)
	now := time.Date(2026, 11, 29, 10, 0, 0, 0, time.UTC)
	c := Clock{Now: now, Zone: berlin}
	for _, one := range []struct {
		at         time.Time
		rel, short string
	}{
		{now, "now", "11:00"},
		{now.Add(-999 * time.Millisecond), "now", "10:59:59"},
		{now.Add(-time.Second), "1 s ago", "10:59:59"},
		{now.Add(-90 * time.Second), "1 min ago", "10:58:30"},
		{now.Add(-47 * time.Hour), "47 h ago", "27 Nov 12:00"},
		{now.Add(-49 * time.Hour), "2 d ago", "27 Nov 10:00"},
		{now.Add(90 * time.Second), "in 1 min 30 s", "11:01:30"},
		{now.Add(time.Hour), "in 1 h", "12:00"},
		{now.Add(40 * 24 * time.Hour), "in 40 d", "8 Jan 2027 11:00"},
	} {
		m := c.Moment(one.at)
		require.Equal(t, one.rel, m.Rel)
		require.Equal(t, one.short, m.Short)
	}
	require.Equal(t, "Sun 29 Nov 2026 11:00:00 CET", c.Moment(now).Full)
	require.True(t, c.Moment(time.Time{}).Zero())
}

func TestWordsForSizes(t *testing.T) {
	require.Equal(t, []string{"0 ms", "999 ms", "1 s", "1.5 s", "10 s", "1 min 1 s", "−2 s"}, []string{
		Lasting(0), Lasting(999 * time.Millisecond), Lasting(time.Second), Lasting(1500 * time.Millisecond), Lasting(10 * time.Second), Lasting(61 * time.Second), Lasting(-2 * time.Second),
	})
	require.Equal(t, []string{"1023 B", "1.0 KiB", "64.0 KiB", "1.5 MiB"}, []string{Size(1023), Size(1024), Size(64 << 10), Size(3 << 19)})
	require.Equal(t, []string{"1 job", "2 jobs", "3 days", "12\u2009345 retries"}, []string{Counted(1, "job"), Counted(2, "job"), Counted(3, "day"), Counted(12345, "retry")})
}

// TestFormsGoOnWithinTheSite: whoever makes a form cannot send people elsewhere.
func TestFormsGoOnWithinTheSite(t *testing.T) {
	for next, want := range map[string]string{
		"/jobs?health=late": "/jobs?health=late", "/jobs/a/b": "/jobs/a/b", "": "/", "jobs": "/", "//evil.example": "/", "/\\evil.example": "/",
		"https://evil.example/": "/", "/x\r\nSet-Cookie: a=b": "/", "javascript:alert(1)": "/", "///evil.example": "/",
	} {
		require.Equal(t, want, LocalPath(next), "%q", next)
	}
}

// TestADiffLeadsFromOneTextToTheOther: what is not added is the one, what is not
// removed the other.
func TestADiffLeadsFromOneTextToTheOther(t *testing.T) {
	line := rapid.SampledFrom([]string{"a", "b", "c", "", "  d: 1"})
	rapid.Check(t, func(t *rapid.T) {
		before := rapid.SliceOfN(line, 1, 12).Draw(t, "before")
		after := rapid.SliceOfN(line, 1, 12).Draw(t, "after")
		var was, is []string
		for _, l := range Diff(strings.Join(before, "\n")+"\n", strings.Join(after, "\n")+"\n") {
			if l.Class != "add" {
				was = append(was, l.Text)
			}
			if l.Class != "del" {
				is = append(is, l.Text)
			}
		}
		require.Equal(t, before, was)
		require.Equal(t, after, is)
	})
}

// TestEveryStateHasATone, so that none looks like one that nobody knows.
func TestEveryStateHasATone(t *testing.T) {
	for s, want := range map[run.State]Tone{
		run.StateQueued: Wait, run.StateClaimed: Wait, run.StateWaiting: Wait, run.StateStarted: Busy, run.StateSucceeded: Good,
		run.StateFailed: Bad, run.StateTimedOut: Bad, run.StateLost: Bad, run.StateDead: Bad, run.StateCancelled: Neutral, run.StateSkipped: Neutral,
	} {
		require.Equal(t, want, ToneOf(s), s)
	}
	for s, want := range map[member.Status]Tone{member.StatusLive: Good, member.StatusSilent: Late, member.StatusGone: Bad, member.StatusLeft: Neutral} {
		require.Equal(t, want, MemberMark(s).Tone)
	}
}

func TestAddressesInADescriptionAreLinks(t *testing.T) {
	for text, want := range map[string]string{
		"See https://wiki.example/a?b=1&c.": `See <a href="https://wiki.example/a?b=1&amp;c" rel="noreferrer">https://wiki.example/a?b=1&amp;c</a>.`,
		`(http://a.example)"><b>`:           `(<a href="http://a.example" rel="noreferrer">http://a.example</a>)&#34;&gt;&lt;b&gt;`,
		"javascript:alert(1)":               "javascript:alert(1)",
	} {
		require.EqualValues(t, want, LinkURLs(text))
	}
}

func TestLocalise(t *testing.T) {
	c := Clock{Zone: time.FixedZone("JST", 9*3600)}
	require.Equal(t,
		`a expires at Sat 9 Jan 2027 21:00:00 JST, b on Sat 9 Jan 2027 21:30:00 JST. Run "belfry pause a --until 2027-01-09T12:00:00Z", or add --from 2027-01-09T12:00:00Z`,
		c.Localise(`a expires at 2027-01-09T12:00:00Z, b on 2027-01-09 12:30 UTC. Run "belfry pause a --until 2027-01-09T12:00:00Z", or add --from 2027-01-09T12:00:00Z`))
}
