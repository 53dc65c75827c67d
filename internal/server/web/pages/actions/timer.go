package actions

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// timerForm asks for a run at a later time. With Keyed, it sets the timer of a key instead.
type timerForm struct {
	Job, Zone string
	Keyed     bool
	Key, At   string
	Params    paramFields
	Problem   string
	// Past is the time that was entered, if it has passed and the reader has to confirm a run at once.
	Past string

	declared job.Params
}

func (f *timerForm) frame() site.Frame {
	if f.Keyed {
		return askPage("ask-timer", "Set a timer of "+f.Job, f)
	}
	return askPage("ask-timer", "Run "+f.Job+" later", f)
}

// timerForm returns the form with the values, or an error unless the reader may run the job.
func (s Pages) timerForm(r *http.Request, rd site.Reader, values url.Values) (*timerForm, error) {
	asked, err := s.runForm(r.Context(), rd, r.PathValue("name"), values)
	return &timerForm{
		Job: asked.Job, Zone: rd.Clock.Zone.String(), Params: asked.Params, declared: asked.job.Params,
		Keyed: values.Has("key"), Key: values.Get("key"), At: strings.TrimSpace(values.Get("at")),
	}, err
}

// AskTimer shows the form for a timer, or for a run at a later time.
func (s Pages) AskTimer(_ context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	f, err := s.timerForm(r, rd, r.URL.Query())
	return f.frame(), err
}

// SetTimer answers the form, and leads to the list of timers.
func (s Pages) SetTimer(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	f, err := s.timerForm(r, rd, r.PostForm)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	at, err := periods.ParseNext(f.At, rd.Clock.Zone, rd.Clock.Now)
	hasPassed := err == nil && rd.Clock.Now.Sub(at) > time.Second // "now" means what it says
	if hasPassed && r.PostFormValue("confirm") != f.At {
		f.Past = rd.Clock.Moment(at).Full
		s.Show(w, r, rd, http.StatusOK, f.frame())
		return
	}
	done, err := s.sendTimer(r.Context(), rd, f, requests.RunOptions{Key: r.PostFormValue("seen"), Params: f.Params.given(r.PostForm)})
	if err != nil {
		f.Problem = f.Params.explain(err)
		forms.ShowAgain(s.Env, w, r, rd, err, f.frame(), "at", "key")
		return
	}
	site.SetFlash(w, done)
	site.GoTo(w, r, view.TimersPath(f.Job))
}

func (s Pages) sendTimer(ctx context.Context, rd site.Reader, f *timerForm, o requests.RunOptions) (site.Flash, error) {
	at, err := periods.ParseNext(f.At, rd.Clock.Zone, rd.Clock.Now)
	if err != nil {
		return site.Flash{}, site.BadField("at", err.Error()+".")
	}
	request := run.TimerRequest{Job: f.Job, Type: run.TimerSet, Key: f.Key, At: at.UTC(), Params: o.Params}
	if err := f.check(request, rd.Clock.Now); err != nil {
		return site.Flash{}, err
	}
	if !f.Keyed {
		o.At = at
		sent, err := s.WriterOf(rd).Trigger(ctx, f.Job, o)
		if err != nil {
			return site.Flash{}, err
		}
		return site.WithWarnings(site.Flash{Tone: view.Good, Text: timerText(sent.Timer, rd.Clock)}, sent.Warnings), nil
	}
	result, err := s.changeTimer(ctx, rd, f.Job, request)
	return site.Flash{Tone: view.Good, Text: timerText(&result, rd.Clock)}, err
}

// check returns the mistake in a request as an error that the form shows at its field.
func (f *timerForm) check(request run.TimerRequest, now time.Time) error {
	if !f.Keyed {
		request.Key = "any" // Trigger chooses the key
	}
	err := request.Check(f.declared, now)
	if wrong, ok := errors.AsType[*run.FieldError](err); ok {
		return &change.InvalidError{Problems: job.Problems{{Field: wrong.Field, Message: wrong.Message}}}
	}
	if wrong, ok := errors.AsType[job.Problems](err); ok {
		return &change.InvalidError{Problems: wrong}
	}
	return err
}

// changeTimer sends one request. The shard's refusal becomes an error for the form.
func (s Pages) changeTimer(ctx context.Context, rd site.Reader, name string, request run.TimerRequest) (timers.Result, error) {
	results, err := s.WriterOf(rd).ChangeTimers(ctx, name, []run.TimerRequest{request})
	if err != nil {
		return timers.Result{}, err
	}
	if err := results[0].Err(name); err != nil {
		return results[0], site.BadRequest(err.Error())
	}
	return results[0], nil
}

// timerText describes the result of a request that was not refused.
func timerText(r *timers.Result, c view.Clock) string {
	switch {
	case r.Result == timers.Accepted:
		return fmt.Sprintf("The request for timer %s is stored. No scheduler has answered yet.", r.Key)
	case r.State == timer.StateCancelled && r.Result != timer.Cancelled:
		return fmt.Sprintf("Timer %s was already cancelled.", r.Key)
	case r.State == timer.StateCancelled:
		return fmt.Sprintf("Cancelled timer %s.", r.Key)
	case r.State == timer.StateFired:
		return fmt.Sprintf("Timer %s has fired.", r.Key)
	case r.Paused:
		return fmt.Sprintf("Timer %s is set to %s. The job is paused, so the timer waits until the job is resumed.", r.Key, c.Moment(r.At).Full)
	case len(r.Held) > 0:
		return fmt.Sprintf("Timer %s is set to %s. The job is held for %s, so the timer waits until that ends.", r.Key, c.Moment(r.At).Full, r.Held[0])
	}
	return fmt.Sprintf("Timer %s fires on %s.", r.Key, c.Moment(r.At).Full)
}

// CancelTimer cancels a pending timer once the reader has confirmed that.
func (s Pages) CancelTimer(w http.ResponseWriter, r *http.Request) {
	rd, name, key := s.ReaderOf(r), r.PathValue("name"), r.PostFormValue("cancel")
	if err := s.mayAsk(r.Context(), rd, name); err != nil {
		s.Refuse(w, r, err)
		return
	}
	q := forms.Question{
		Title: "Cancel timer " + key + "?", Verb: "Cancel the timer", Danger: true, Confirm: "1", Back: view.TimersPath(name),
		Notes: []string{name + " will not run for this timer."},
	}
	if !q.Confirmed(r) {
		forms.Ask(s.Env, w, r, &q)
		return
	}
	wasCancelled := s.isCancelled(r.Context(), name, key)
	result, err := s.changeTimer(r.Context(), rd, name, run.TimerRequest{Type: run.TimerCancel, Key: key})
	switch {
	case err == nil && wasCancelled:
		forms.Tell(s.Env, w, r, view.TimersPath(name), nothingToDo("Timer "+key+" was already cancelled"))
	case err == nil && result.Result != timer.Cancelled:
		forms.Tell(s.Env, w, r, view.TimersPath(name), nothingToDo(timerText(&result, rd.Clock)))
	default:
		forms.Finish(w, r, view.TimersPath(name), timerText(&result, rd.Clock), err)
	}
}

// isCancelled reports whether a timer is known to be cancelled. A shard answers a second cancel like the first.
func (s Pages) isCancelled(ctx context.Context, name, key string) bool {
	if s.Direct == nil {
		return false
	}
	list, _ := s.Direct.Timers(ctx, timers.Filter{Job: name, Key: key, Limit: 1}) // the cancel matters more than its description
	return len(list.Timers) == 1 && list.Timers[0].State == timer.StateCancelled
}
