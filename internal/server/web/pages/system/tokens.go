package system

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/listing"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// tokensBody lists the tokens, with the form for a new one.
type tokensBody struct {
	Rows    []tokenRow
	List    listing.List
	Roles   []access.Role
	Form    url.Values
	Problem string
}

type tokenRow struct {
	ID, Name, Role, Scope, By string
	Created, Expires, Used    view.Moment
	Expired, Rotated          bool
}

// secretBody shows a new token or join file. The secret is in the answer to the form, and nowhere else.
type secretBody struct {
	Secret  string
	File    string // the name under which it can be downloaded, or empty
	Notes   []string
	Command string
	Back    string
}

// Tokens lists the tokens.
func (s Pages) Tokens(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	return s.tokensPage(ctx, r, rd, url.Values{"role": {string(access.Viewer)}, "expires": {"90d"}}, "")
}

func (s Pages) tokensPage(ctx context.Context, r *http.Request, rd site.Reader, form url.Values, problem string) (site.Frame, error) {
	b := tokensBody{List: listing.Of(r, "name"), Roles: append(access.Roles(), access.Timers), Form: form, Problem: problem}
	page := site.Frame{Page: "tokens", Title: "Tokens", Nav: "/tokens", Live: "kind=audit", Body: &b}
	if err := rd.Who.MayAll(access.Admin); err != nil || s.Direct == nil {
		return page, err
	}
	all, err := s.Direct.Tokens(ctx)
	if err != nil {
		return page, err
	}
	c := rd.Clock
	for i := range all {
		t := &all[i]
		b.Rows = append(b.Rows, tokenRow{
			ID: t.ID, Name: t.Name, Role: string(t.Role), Scope: tokens.ScopeText(t.Scope), By: t.MadeBy,
			Created: c.Moment(t.MadeAt), Expires: c.Moment(t.EndsAt), Used: c.Moment(t.LastUsedAt),
			Expired: t.Expired(c.Now), Rotated: t.ReplacedBy != "",
		})
	}
	b.Rows, err = listing.SortPage(&b.List, b.Rows, listing.Orders[tokenRow]{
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
	lasts, ok := periods.ParseSpan(text)
	if !ok {
		return time.Time{}, site.BadField("expires", fmt.Sprintf("%.40q is not a duration. Write 12h, 90d or never.", text))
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
		return t, site.BadField("clusters", "Enter cluster names separated by commas, or leave the field empty.")
	}
	if t.Scope.Labels, err = site.ParseLabels(form.Get("labels")); err != nil {
		return t, site.BadField("labels", err.Error())
	}
	if t.Name == "" {
		return t, site.BadField("name", "Enter a name.")
	}
	if (t.Role == access.Timers) != (len(t.Scope.Timers) > 0) {
		return t, site.BadField("timers", "The role timers needs the names of jobs, and other roles do not accept any.")
	}
	t.EndsAt, err = expiryOf(form.Get("expires"), now)
	return t, err
}

// CreateToken creates a token, and shows its secret once.
func (s Pages) CreateToken(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	t, err := tokenOf(r.PostForm, rd.Clock.Now)
	if err == nil {
		err = s.refuseRepeat(r, rd, &t)
	}
	var secret string
	if err == nil {
		t, secret, err = s.WriterOf(rd).CreateToken(r.Context(), t)
	}
	if err != nil {
		page, errPage := s.tokensPage(r.Context(), r, rd, r.PostForm, forms.ProblemOf(err))
		forms.ShowAgain(s.Env, w, r, rd, cmp.Or(errPage, err), page, "name", "expires", "clusters", "labels", "timers")
		return
	}
	site.Changed(w)
	rights := tokens.RightsText(t.Role, t.Scope)
	b := secretBody{Secret: secret, Back: "/tokens", Notes: []string{"Role: " + rights + ". " + expiryText(t.EndsAt, rd.Clock)}}
	if t.Role.Includes(access.Editor) && !t.Scope.Whole() {
		b.Notes = append(b.Notes, "A scope does not limit secrets. This token's jobs can use all secrets of their workers, unless the workers' policy limits them. See docs/jobs/secrets.md.")
	}
	s.Show(w, r, rd, http.StatusOK, site.Frame{Page: "secret", Title: "Token for " + t.Name, Nav: "/tokens", Body: b})
}

// refuseRepeat returns an error if the reader has created a token like t since the form was shown. Unlike site.Env.Once,
// that also finds a form that was first sent to another server, or before a restart.
func (s Pages) refuseRepeat(r *http.Request, rd site.Reader, t *access.Token) error {
	shown, err := time.Parse(time.RFC3339, r.PostFormValue("seen"))
	hasKey := err == nil
	if !hasKey {
		return nil
	}
	all, err := s.Direct.Tokens(r.Context())
	for i := range all {
		other := &all[i]
		alike := other.Name == t.Name && tokens.RightsText(other.Role, other.Scope) == tokens.RightsText(t.Role, t.Scope)
		if alike && other.MadeBy == rd.Who.Name && other.MadeAt.After(shown) {
			return site.BadField("name", "You have already created the token "+other.ID+" with this name and role. If you do not have its secret, rotate it. To create another one, send this form again.")
		}
	}
	return err
}

func expiryText(at time.Time, c view.Clock) string {
	if at.IsZero() {
		return "Never expires."
	}
	return "Expires on " + c.Moment(at).Full + "."
}

// postedToken returns the token that a form names.
func (s Pages) postedToken(r *http.Request) (tokens.Token, error) {
	id := r.PostFormValue("token")
	all, err := s.Direct.Tokens(r.Context())
	i := slices.IndexFunc(all, func(t tokens.Token) bool { return t.ID == id })
	if i < 0 {
		return tokens.Token{}, cmp.Or[error](err, &access.NoTokenError{ID: id})
	}
	return all[i], nil
}

// rotateBody asks how long a rotated token keeps working.
type rotateBody struct{ ID, Name, Grace string }

// RotateToken replaces a token once the reader has entered the grace period, and shows the new secret once.
func (s Pages) RotateToken(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	old, err := s.postedToken(r)
	if err != nil {
		forms.Finish(w, r, "/tokens", "", err)
		return
	}
	b := rotateBody{ID: old.ID, Name: old.Name, Grace: "24h"}
	question := site.Frame{Page: "rotate", Title: "Rotate the token of " + old.Name + "?", Nav: "/tokens", Body: &b}
	if !r.PostForm.Has("grace") {
		s.Show(w, r, rd, http.StatusOK, question)
		return
	}
	b.Grace = strings.TrimSpace(r.PostFormValue("grace"))
	grace, err := tokens.ParseGrace(b.Grace)
	if err != nil {
		forms.ShowAgain(s.Env, w, r, rd, site.BadField("grace", err.Error()+"."), question, "grace")
		return
	}
	rotated, err := s.WriterOf(rd).RotateToken(r.Context(), old.ID, tokens.Rotation{Grace: grace})
	if err != nil {
		forms.Finish(w, r, "/tokens", "", err)
		return
	}
	site.Changed(w)
	notes := []string{
		"Role: " + tokens.RightsText(rotated.Role, rotated.Scope) + ". " + expiryText(rotated.EndsAt, rd.Clock),
		"The old token works until " + rd.Clock.Moment(rotated.ReplacedEndsAt).Full + ".",
	}
	for _, earlier := range rotated.Shortened {
		notes = append(notes, "The grace period of the earlier token "+earlier.ID+" is shortened, and ends at "+rd.Clock.Moment(earlier.EndsAt).Full+".")
	}
	s.Show(w, r, rd, http.StatusOK, site.Frame{Page: "secret", Title: "Token for " + old.Name, Nav: "/tokens", Body: secretBody{
		Secret: rotated.Text, Back: "/tokens", Notes: notes,
	}})
}

// RevokeToken revokes a token once the reader has confirmed that.
func (s Pages) RevokeToken(w http.ResponseWriter, r *http.Request) {
	t, err := s.postedToken(r)
	if err != nil {
		forms.Finish(w, r, "/tokens", "", err)
		return
	}
	q := forms.Question{
		Title: "Revoke the token of " + t.Name + "?", Verb: "Revoke", Danger: true, Confirm: "1", Back: "/tokens",
		Notes: []string{"Token " + t.ID + " stops working, and its sessions end. This cannot be undone."},
	}
	if !q.Confirmed(r) {
		forms.Ask(s.Env, w, r, &q)
		return
	}
	err = s.WriterOf(s.ReaderOf(r)).RevokeToken(r.Context(), t.ID)
	forms.Finish(w, r, "/tokens", "Revoked the token of "+t.Name+".", err)
}
