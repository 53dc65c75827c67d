package forms

import (
	"errors"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Question asks the reader to confirm a change. The answer is the same form again, with the field confirm.
type Question struct {
	Title, Verb string
	Notes       []string
	Items       []string
	Danger      bool
	// Confirm is the value of that field. Without it, there is nothing to confirm.
	Confirm string
	Back    string // where "No" leads without the script

	Action string
	Fields url.Values
}

// Confirmed reports whether a form answers the question.
func (q *Question) Confirmed(r *http.Request) bool {
	return q.Confirm != "" && r.PostForm.Get("confirm") == q.Confirm
}

// Ask shows the question about the form that was posted.
func Ask(s *site.Env, w http.ResponseWriter, r *http.Request, q *Question) {
	q.Action, q.Fields = r.URL.EscapedPath(), r.PostForm
	q.Fields.Del("confirm")
	s.Show(w, r, s.ReaderOf(r), http.StatusOK, site.Frame{Page: "question", Title: q.Title, Body: q})
}

// Finish leads to the next page, which shows the text done, or the error.
func Finish(w http.ResponseWriter, r *http.Request, next, done string, err error) {
	result := site.Flash{Tone: view.Good, Text: done}
	if err != nil {
		result = site.Flash{Tone: view.Bad, Text: "Failed: " + err.Error() + "."}
	}
	site.SetFlash(w, result)
	site.GoTo(w, r, next)
}

// ProblemOf returns what is wrong with a form, or "" if err has another cause.
func ProblemOf(err error) string {
	var invalid *change.InvalidError
	var wrong *site.BadRequestError
	switch {
	case errors.As(err, &invalid):
		return invalid.Problems.Error()
	case errors.As(err, &wrong):
		return wrong.Error()
	}
	return ""
}

// MistakesOf returns what err says about the inputs with these names. It returns nil if err also has
// another cause, which the form then shows at its top.
func MistakesOf(err error, fields ...string) map[string]string {
	wrong, ok := errors.AsType[*site.BadRequestError](err)
	if ok && slices.Contains(fields, wrong.Field) {
		return map[string]string{wrong.Field: wrong.Error()}
	}
	invalid, ok := errors.AsType[*change.InvalidError](err)
	if !ok {
		return nil
	}
	mistakes := map[string]string{}
	for _, p := range invalid.Problems {
		field, part, _ := strings.Cut(p.Field, ".") // as in env.NAME
		if !slices.Contains(fields, field) {
			return nil
		}
		p.Field = part
		mistakes[field] = p.String()
	}
	return mistakes
}

// ShowAgain shows a form again with its problem, or the error page for other errors. A problem of
// one of the fields is shown at that input.
func ShowAgain(s *site.Env, w http.ResponseWriter, r *http.Request, rd site.Reader, err error, f site.Frame, fields ...string) {
	if ProblemOf(err) == "" {
		s.Refuse(w, r, err)
		return
	}
	f.Mistakes = MistakesOf(err, fields...)
	s.Show(w, r, rd, http.StatusUnprocessableEntity, f)
}
