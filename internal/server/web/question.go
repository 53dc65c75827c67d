package web

import (
	"net/http"
	"net/url"
)

// question asks the reader to confirm a change. The answer is the same form again, with the field confirm.
type question struct {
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

// confirmed reports whether a form answers the question.
func (q *question) confirmed(r *http.Request) bool {
	return q.Confirm != "" && r.PostForm.Get("confirm") == q.Confirm
}

// putQuestion shows the question about the form that was posted.
func (s *Site) putQuestion(w http.ResponseWriter, r *http.Request, q *question) {
	q.Action, q.Fields = r.URL.EscapedPath(), r.PostForm
	q.Fields.Del("confirm")
	s.show(w, r, s.readerOf(r), http.StatusOK, frame{Page: "question", Title: q.Title, Body: q})
}

// finish leads to the next page, which shows the text done, or the error.
func finish(w http.ResponseWriter, r *http.Request, next, done string, err error) {
	result := flash{good, done}
	if err != nil {
		result = flash{bad, "Failed: " + err.Error() + "."}
	}
	setFlash(w, result)
	goTo(w, r, next)
}
