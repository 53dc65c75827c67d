package site

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"net/http"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

const (
	// answerKept is how long a repeated form gets the answer of the first. That may have a secret, so it is
	// only long enough for a second click on a slow link.
	answerKept = 30 * time.Second
	// maxRemembered is the number of forms and requests that a server remembers. The oldest is forgotten first.
	maxRemembered = 1000
)

// sentForms remembers the latest forms that a server has carried out. The zero value is ready to use.
type sentForms struct {
	mu    sync.Mutex
	byKey map[[sha256.Size]byte]*sentForm
	order [][sha256.Size]byte
}

// sentForm is a form that is being carried out, or was.
type sentForm struct {
	answered chan struct{}
	answer   *answer // nil after answerKept
}

// answer records a response, so that it can be sent more than once.
type answer struct {
	header  http.Header
	status  int
	body    bytes.Buffer
	changed bool
}

// Header implements http.ResponseWriter.
func (a *answer) Header() http.Header { return a.header }

// WriteHeader implements http.ResponseWriter.
func (a *answer) WriteHeader(status int) { a.status = status }

func (a *answer) Write(p []byte) (int, error) { return a.body.Write(p) }

func (a *answer) sendTo(w http.ResponseWriter) {
	maps.Copy(w.Header(), a.header.Clone())
	w.WriteHeader(a.status)
	_, _ = w.Write(a.body.Bytes()) // the browser has dropped the first of two requests
}

// begin returns the form with a key, and whether the caller is the first to send it.
func (all *sentForms) begin(key [sha256.Size]byte) (f *sentForm, first bool) {
	all.mu.Lock()
	defer all.mu.Unlock()
	if f := all.byKey[key]; f != nil {
		return f, false
	}
	if all.byKey == nil {
		all.byKey = map[[sha256.Size]byte]*sentForm{}
	}
	if len(all.order) == maxRemembered {
		delete(all.byKey, all.order[0])
		all.order = all.order[1:]
	}
	f = &sentForm{answered: make(chan struct{})}
	all.byKey[key], all.order = f, append(all.order, key)
	return f, true
}

// finish gives a form its answer. A form that has changed nothing can be sent again.
func (all *sentForms) finish(key [sha256.Size]byte, f *sentForm, a *answer) {
	all.mu.Lock()
	defer all.mu.Unlock()
	f.answer = a
	close(f.answered)
	if !a.changed {
		delete(all.byKey, key)
	}
	time.AfterFunc(answerKept, func() {
		all.mu.Lock()
		defer all.mu.Unlock()
		f.answer = nil
	})
}

// await returns the answer to a form once it has one, or nil if that is no longer kept.
func (all *sentForms) await(f *sentForm) *answer {
	<-f.answered
	all.mu.Lock()
	defer all.mu.Unlock()
	return f.answer
}

// Once carries out a form only once, although a second click or a reload sends it again. Forms are the same if they have the
// same sender and fields, among them the key "seen". h must call Changed once it has made its change. back is the page that
// a late repetition leads to.
func (s *Env) Once(back string, h http.HandlerFunc) http.HandlerFunc {
	return func(w http.ResponseWriter, r *http.Request) {
		if r.PostFormValue("seen") == "" {
			h(w, r)
			return
		}
		// At a second click the browser drops the first request. From here on, that does not stop the change.
		if err := change.BeginWriting(r.Context()); err != nil {
			return
		}
		key := sha256.Sum256(fmt.Appendf(nil, "%q %q %s", access.Of(r.Context()).Name, r.URL.Path, r.PostForm.Encode()))
		f, first := s.sent.begin(key)
		if first {
			s.carryOut(key, f, r, h)
		}
		if a := s.sent.await(f); a != nil {
			a.sendTo(w)
			return
		}
		SetFlash(w, Flash{Tone: view.Neutral, Text: "This form was already sent, so nothing was done again."})
		GoTo(w, r, back)
	}
}

// carryOut records the answer of h.
func (s *Env) carryOut(key [sha256.Size]byte, f *sentForm, r *http.Request, h http.HandlerFunc) {
	own := r.Clone(r.Context())
	own.Header.Del("Accept-Encoding") // a repetition may accept others
	a := &answer{header: http.Header{}, status: http.StatusOK}
	defer s.sent.finish(key, f, a)
	h(a, own)
}

// Changed tells Once that the form which w answers has had its effect.
func Changed(w http.ResponseWriter) {
	if a, recorded := w.(*answer); recorded {
		a.changed = true
	}
}

// FirstToSend reports whether no other form has sent the request with this ID through this server. A scheduler
// carries out only the first, but does not tell the senders which that was.
func (s *Env) FirstToSend(request string) bool {
	_, first := s.sent.begin(sha256.Sum256([]byte(request)))
	return first
}
