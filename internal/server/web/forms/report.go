package forms

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Report is the outcome of an action on one item, for the message on the next page.
type Report struct {
	outcome.Outcome
	Warnings []string
	// Run is the run that the action has made or found, if there is one.
	Run run.ID
	// Update returns the present outcome of a request that has not taken effect yet. It may be nil.
	Update func(context.Context) outcome.Outcome
}

// lookEvery is how often Await reads the history.
const lookEvery = 25 * time.Millisecond

// Await updates the reports until their requests have taken effect, or the time for that is up. The
// next page then shows the change, and a repeated request finds nothing to do.
func Await(ctx context.Context, s *site.Env, reports ...*Report) {
	waiting, cancel := context.WithTimeout(ctx, s.DecisionWait)
	defer cancel()
	look := time.NewTicker(lookEvery)
	defer look.Stop()
	for _, r := range reports {
		for r.Update != nil {
			r.Outcome = r.Update(ctx)
			if r.Result != outcome.Requested || waiting.Err() != nil {
				break
			}
			select {
			case <-look.C:
			case <-waiting.Done():
			}
		}
	}
}

// Tell awaits the outcome of an action on one item, and leads to the page that shows it.
func Tell(s *site.Env, w http.ResponseWriter, r *http.Request, next string, report Report) {
	Await(r.Context(), s, &report)
	site.SetFlash(w, report.Flash())
	site.GoTo(w, r, next)
}

// Flash returns the message for the next page.
func (r *Report) Flash() site.Flash {
	return site.WithWarnings(site.Flash{Tone: toneOf(r.Result), Text: r.sentence()}, r.Warnings)
}

// sentence capitalises only the words with which outcomes begin, because most begin with a name.
func (r *Report) sentence() string {
	text := strings.TrimSuffix(r.Text, ".") + "."
	first, rest, _ := strings.Cut(text, " ")
	second, _, _ := strings.Cut(rest, " ")
	isWord := slices.Contains([]string{"run", "the", "there", "these", "requested", "cancelled", "cancelling", "dismissed", "asked"}, first)
	isJobName := first != "there" && slices.Contains([]string{"is", "was", "has", "will", "stays", "keeps"}, second)
	if isWord && !isJobName {
		return view.Capital(text)
	}
	return text
}

func toneOf(r outcome.Result) view.Tone {
	switch r {
	case outcome.Done:
		return view.Good
	case outcome.Refused:
		return view.Bad
	case outcome.Requested, outcome.NothingToDo:
	}
	return view.Neutral
}

// FlashOfAll counts the outcomes of an action on several items. done is its verb in the past tense.
// The details name each item that was not changed.
func FlashOfAll(done, noun string, reports []*Report) site.Flash {
	if len(reports) == 1 {
		return reports[0].Flash()
	}
	lines := map[outcome.Result][]string{}
	var warnings []string
	for _, r := range reports {
		lines[r.Result] = append(lines[r.Result], r.sentence())
		warnings = append(warnings, r.Warnings...)
	}
	f := site.Flash{Tone: view.Neutral}
	switch changed := len(lines[outcome.Done]); changed {
	case len(reports):
		f.Tone, f.Text = view.Good, done+" "+view.Counted(changed, noun)+"."
	case 0:
		f.Text = "Nothing has changed."
	default:
		f.Text = fmt.Sprintf("%s %d of %s.", done, changed, view.Counted(len(reports), noun))
	}
	for _, kind := range []struct {
		result outcome.Result
		words  string
	}{{outcome.Refused, "Refused"}, {outcome.NothingToDo, "Nothing to do"}, {outcome.Requested, "Still pending"}} {
		if n := len(lines[kind.result]); n > 0 {
			f.Text += fmt.Sprintf(" %s: %s.", kind.words, view.Counted(n, noun))
			f.Details = append(f.Details, lines[kind.result]...)
		}
	}
	if len(lines[outcome.Refused]) > 0 {
		f.Tone = view.Bad
	}
	return site.WithWarnings(f, slices.Compact(warnings))
}
