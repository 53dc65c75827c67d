package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// tokensBody lists the tokens, with the form for a new one.
type tokensBody struct {
	Rows    []tokenRow
	List    listing
	Roles   []access.Role
	Form    url.Values
	Problem string
}

type tokenRow struct {
	ID, Name, Role, Scope, By string
	Created, Expires, Used    moment
	Expired                   bool
}

// secretBody shows a new token or join file. The secret is in the answer to the form, and nowhere else.
type secretBody struct {
	Secret  string
	File    string // the name under which it can be downloaded, or empty
	Notes   []string
	Command string
	Back    string
}

func (s *Site) tokens(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	return s.tokensPage(ctx, r, rd, url.Values{"role": {string(access.Viewer)}, "expires": {"90d"}}, "")
}

func (s *Site) tokensPage(ctx context.Context, r *http.Request, rd reader, form url.Values, problem string) (frame, error) {
	b := tokensBody{List: listingOf(r, "name"), Roles: append(access.Roles(), access.Timers), Form: form, Problem: problem}
	page := frame{Page: "tokens", Title: "Tokens", Nav: "/tokens", Body: &b}
	if err := rd.Who.MayAll(access.Admin); err != nil || s.o.Topics == nil {
		return page, err
	}
	all, err := s.o.Topics.Tokens(ctx)
	if err != nil {
		return page, err
	}
	c := rd.clock
	for i := range all {
		t := &all[i]
		b.Rows = append(b.Rows, tokenRow{
			ID: t.ID, Name: t.Name, Role: string(t.Role), Scope: admin.ScopeText(t.Scope), By: t.MadeBy,
			Created: c.moment(t.MadeAt), Expires: c.moment(t.EndsAt), Used: c.moment(t.LastUsedAt),
			Expired: !t.EndsAt.IsZero() && !c.now.Before(t.EndsAt),
		})
	}
	b.Rows, err = sortPage(&b.List, b.Rows, orders[tokenRow]{
		"name":    func(x, y tokenRow) int { return strings.Compare(x.Name, y.Name) },
		"used":    func(x, y tokenRow) int { return x.Used.At.Compare(y.Used.At) },
		"created": func(x, y tokenRow) int { return x.Created.At.Compare(y.Created.At) },
	})
	return page, err
}

// expiryOf reads how long a token or join file is valid. It returns zero for "never".
func expiryOf(text string, now time.Time) (time.Time, error) {
	text = strings.TrimSpace(text)
	if text == "never" {
		return time.Time{}, nil
	}
	lasts, ok := schedule.SpeltDuration(text)
	if !ok || lasts <= 0 {
		return time.Time{}, &badRequestError{fmt.Sprintf("%.40q is not a duration. Write 12h, 90d or never.", text)}
	}
	return now.Add(lasts).UTC().Truncate(time.Second), nil
}

// namesOf reads a list such as "web, db".
func namesOf(text string) []string { return strings.Fields(strings.ReplaceAll(text, ",", " ")) }

func tokenOf(form url.Values, now time.Time) (t access.Token, err error) {
	t.Name, t.Role = strings.TrimSpace(form.Get("name")), access.Role(form.Get("role"))
	t.Scope = access.Scope{Clusters: namesOf(form.Get("clusters")), Timers: namesOf(form.Get("timers"))}
	if len(t.Scope.Clusters) == 0 && strings.TrimSpace(form.Get("clusters")) != "" {
		// A lone comma would otherwise give a token for all clusters.
		return t, &badRequestError{"Enter cluster names separated by commas, or leave the field empty."}
	}
	if t.Scope.Labels, err = labelsOf(form.Get("labels")); err != nil {
		return t, err
	}
	t.EndsAt, err = expiryOf(form.Get("expires"), now)
	return t, err
}

func (s *Site) createToken(w http.ResponseWriter, r *http.Request) {
	rd := s.readerOf(r)
	t, err := tokenOf(r.PostForm, rd.clock.now)
	var secret string
	if err == nil {
		t, secret, err = s.writer(rd).CreateToken(r.Context(), t)
	}
	if err != nil {
		page, errPage := s.tokensPage(r.Context(), r, rd, r.PostForm, problemOf(err))
		s.answer(w, r, rd, cmp.Or(errPage, err), page)
		return
	}
	rights := admin.RightsText(t.Role, t.Scope)
	b := secretBody{Secret: secret, Back: "/tokens", Notes: []string{"Role: " + rights + ". " + expiryText(t.EndsAt, rd.clock)}}
	if t.Role.Includes(access.Editor) && !t.Scope.Whole() {
		b.Notes = append(b.Notes, "A scope does not limit secrets. This token's jobs can use all secrets of their workers, unless the workers' policy limits them. See docs/jobs/secrets.md.")
	}
	s.show(w, r, rd, http.StatusOK, frame{Page: "secret", Title: "Token for " + t.Name, Nav: "/tokens", Body: b})
}

func expiryText(at time.Time, c clock) string {
	if at.IsZero() {
		return "Never expires."
	}
	return "Expires on " + c.moment(at).Full + "."
}

// revokeToken revokes a token once the reader has confirmed that.
func (s *Site) revokeToken(w http.ResponseWriter, r *http.Request) {
	id := r.PostFormValue("token")
	all, err := s.o.Topics.Tokens(r.Context())
	i := slices.IndexFunc(all, func(t admin.Token) bool { return t.ID == id })
	if i < 0 {
		finish(w, r, "/tokens", "", cmp.Or[error](err, &access.NoTokenError{ID: id}))
		return
	}
	q := question{
		Title: "Revoke the token of " + all[i].Name + "?", Verb: "Revoke", Danger: true, Confirm: "1", Back: "/tokens",
		Notes: []string{"Token " + id + " stops working, and its sessions end. This cannot be undone."},
	}
	if !q.confirmed(r) {
		s.putQuestion(w, r, &q)
		return
	}
	err = s.writer(s.readerOf(r)).RevokeToken(r.Context(), id)
	finish(w, r, "/tokens", "Revoked the token of "+all[i].Name+".", err)
}
