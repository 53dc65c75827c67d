package charts

import (
	"fmt"
	"math"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// A strip shows the last runs of a job as bars, the newest on the right.
const (
	StripRuns   = 30
	stripBar    = 5
	stripGap    = 1
	stripHeight = 22
	stripWidth  = StripRuns*(stripBar+stripGap) - stripGap
)

// Bar is a rectangle of a chart.
type Bar struct {
	X, Y, W, H int
	Class      string
	Title      string
	Href       string
}

// Strip is a drawn strip. Label describes it in words.
type Strip struct {
	Bars          []Bar
	Label         string
	Width, Height int
}

// StripOf draws runs, which are given oldest first. The height of a bar grows with
// the square root of the duration; failures always have the full height.
func StripOf(runs []history.StripRun, c view.Clock) Strip {
	if len(runs) > StripRuns {
		runs = runs[len(runs)-StripRuns:]
	}
	longest := time.Second
	for _, r := range runs {
		longest = max(longest, r.Duration)
	}
	s := Strip{Width: stripWidth, Height: stripHeight, Label: stripLabel(runs)}
	for i, r := range runs {
		height := 6 + int(float64(stripHeight-8)*math.Sqrt(float64(max(0, r.Duration))/float64(longest)))
		t := view.ToneOf(r.State)
		switch t {
		case view.Bad:
			height = stripHeight
		case view.Neutral:
			height = stripBar
		case view.Busy, view.Wait:
			height = stripHeight * 2 / 3
		case view.Good, view.Late:
		}
		b := Bar{
			X: (StripRuns - len(runs) + i) * (stripBar + stripGap), Y: stripHeight - height,
			W: stripBar, H: height, Class: string(t), Href: "/runs/" + view.ShortID(r.ID), Title: stripTitle(r, c),
		}
		if t == view.Neutral {
			b.W, b.H, b.Class = b.W-1, b.H-1, "skip"
		}
		s.Bars = append(s.Bars, b)
	}
	return s
}

func stripTitle(r history.StripRun, c view.Clock) string {
	title := c.Short(r.Due) + " " + view.MarkAt(&history.RunRow{State: r.State, NotBefore: r.Due}, c.Now).Word
	if r.Duration > 0 {
		title += ", took " + view.Lasting(r.Duration)
	}
	if r.Lateness >= time.Second {
		title += ", " + view.Lasting(r.Lateness) + " late"
	}
	return title
}

func stripLabel(runs []history.StripRun) string {
	if len(runs) == 0 {
		return "no runs yet"
	}
	counts := map[view.Tone]int{}
	for _, r := range runs {
		counts[view.ToneOf(r.State)]++
	}
	parts := []string{}
	for _, p := range []struct {
		t    view.Tone
		word string
	}{{view.Good, "succeeded"}, {view.Bad, "failed"}, {view.Busy, "running"}, {view.Wait, "not started"}, {view.Neutral, "cancelled or skipped"}} {
		if n := counts[p.t]; n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, p.word))
		}
	}
	return fmt.Sprintf("last %s: %s", view.Counted(len(runs), "run"), strings.Join(parts, ", "))
}
