package web

import (
	"context"
	"fmt"
	"net/http"
	"net/url"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// timerForm asks for a run at a later time. With Keyed, it sets the timer of a key instead.
type timerForm struct {
	Job, Zone string
	Keyed     bool
	Key, At   string
	Params    paramFields
	Problem   string
}

func timersPath(name string) string { return "/timers/" + (&url.URL{Path: name}).EscapedPath() }

func (f *timerForm) frame() frame {
	if f.Keyed {
		return askPage("ask-timer", "Set a timer of "+f.Job, f)
	}
	return askPage("ask-timer", "Run "+f.Job+" later", f)
}

// timerForm returns the form with the values, or an error unless the reader may run the job.
func (s *Site) timerForm(r *http.Request, rd reader, values url.Values) (*timerForm, error) {
	asked, err := s.runForm(r.Context(), rd, r.PathValue("name"), values)
	return &timerForm{
		Job: asked.Job, Zone: rd.clock.zone.String(), Params: asked.Params,
		Keyed: values.Has("key"), Key: values.Get("key"), At: strings.TrimSpace(values.Get("at")),
	}, err
}

func (s *Site) askTimer(_ context.Context, r *http.Request, rd reader) (frame, error) {
	f, err := s.timerForm(r, rd, r.URL.Query())
	return f.frame(), err
}

// setTimer answers the form, and leads to the list of timers.
func (s *Site) setTimer(w http.ResponseWriter, r *http.Request) {
	rd := s.readerOf(r)
	f, err := s.timerForm(r, rd, r.PostForm)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	done, err := s.sendTimer(r.Context(), rd, f, f.Params.given(r.PostForm))
	if err != nil {
		f.Problem = f.Params.explain(err)
		s.answer(w, r, rd, err, f.frame())
		return
	}
	setFlash(w, done)
	goTo(w, r, timersPath(f.Job))
}

func (s *Site) sendTimer(ctx context.Context, rd reader, f *timerForm, params map[string]string) (flash, error) {
	at, err := admin.ParseNext(f.At, rd.clock.zone, rd.clock.now)
	if err != nil {
		return flash{}, &badRequestError{err.Error() + "."}
	}
	if !f.Keyed {
		sent, err := s.writer(rd).Trigger(ctx, f.Job, admin.RunOptions{At: at, Params: params})
		if err != nil {
			return flash{}, err
		}
		return withWarnings(flash{good, timerText(sent.Timer, rd.clock)}, sent.Warnings), nil
	}
	result, err := s.changeTimer(ctx, rd, f.Job, run.TimerRequest{Type: run.TimerSet, Key: f.Key, At: at.UTC(), Params: params})
	return flash{good, timerText(&result, rd.clock)}, err
}

// changeTimer sends one request. The shard's refusal becomes an error for the form.
func (s *Site) changeTimer(ctx context.Context, rd reader, name string, request run.TimerRequest) (admin.TimerResult, error) {
	results, err := s.writer(rd).ChangeTimers(ctx, name, []run.TimerRequest{request})
	if err != nil {
		return admin.TimerResult{}, err
	}
	if err := results[0].Err(name); err != nil {
		return results[0], &badRequestError{err.Error()}
	}
	return results[0], nil
}

// timerText describes the result of a request that was not refused.
func timerText(r *admin.TimerResult, c clock) string {
	switch {
	case r.Result == admin.TimerAccepted:
		return fmt.Sprintf("The request for timer %s is stored. No scheduler has answered yet.", r.Key)
	case r.State == timer.StateCancelled:
		return fmt.Sprintf("Cancelled timer %s.", r.Key)
	case r.State == timer.StateFired:
		return fmt.Sprintf("Timer %s has fired.", r.Key)
	case r.Paused:
		return fmt.Sprintf("Timer %s is set to %s. The job is paused, so the timer waits until the job is resumed.", r.Key, c.moment(r.At).Full)
	}
	return fmt.Sprintf("Timer %s fires on %s.", r.Key, c.moment(r.At).Full)
}

// cancelTimer cancels a pending timer once the reader has confirmed that.
func (s *Site) cancelTimer(w http.ResponseWriter, r *http.Request) {
	rd, name, key := s.readerOf(r), r.PathValue("name"), r.PostFormValue("cancel")
	if err := s.mayAsk(r.Context(), rd, name); err != nil {
		s.refuse(w, r, err)
		return
	}
	q := question{
		Title: "Cancel timer " + key + "?", Verb: "Cancel the timer", Danger: true, Confirm: "1", Back: timersPath(name),
		Notes: []string{name + " will not run for this timer."},
	}
	if !q.confirmed(r) {
		s.putQuestion(w, r, &q)
		return
	}
	result, err := s.changeTimer(r.Context(), rd, name, run.TimerRequest{Type: run.TimerCancel, Key: key})
	finish(w, r, timersPath(name), timerText(&result, rd.clock), err)
}
