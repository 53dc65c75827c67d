package actions

import (
	"fmt"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/adjustments"
	"github.com/belfry-cron/belfry/internal/admin/outcome"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// maxLetters is the number of dead letters that one form may change.
const maxLetters = 5000

// form holds the fields that were posted to /act.
type form struct {
	action  Action
	targets []target
	confirm int       // the number that the reader confirmed; -1 if not asked yet
	seen    string    // the version that was seen, or the key of the form
	reason  string    // of a pause
	hold    string    // its name
	until   time.Time // of a pause or a mute
	next    string    // where to go on
	group   string    // how the jobs were selected; empty for one job
	release []string  // the holds that a resume also ends

	// pauseChanged says that the one job has another pause than the reader saw.
	pauseChanged bool

	overrides []override
	leftOut   map[string]bool // by the values of targets
}

// Act runs the action of a form. An action on several targets, or one that cannot
// be undone, first asks for confirmation and names the number of targets. If the
// number changes before the reader confirms, act asks again. A form with the field ask
// is always confirmed.
func (s Pages) Act(w http.ResponseWriter, r *http.Request) {
	rd := s.ReaderOf(r)
	f, err := s.form(r, rd)
	if err != nil && r.Header.Get(site.HtmxRequest) != "" {
		site.SetFlash(w, site.Flash{Tone: view.Bad, Text: err.Error()})
		site.GoTo(w, r, f.next)
		return
	} else if err != nil {
		s.Refuse(w, r, err)
		return
	}
	err = f.readUntil(r.PostFormValue("until"), rd.Clock)
	if err != nil {
		forms.ShowAgain(s.Env, w, r, rd, err, s.confirmPage(r, rd, &f), "until")
		return
	}
	asks := f.confirm >= 0 || f.action.Asks || len(f.targets) > 1 || f.group != "" || len(f.overrides) > 0 || r.PostForm.Has("ask")
	unconfirmed := asks && f.confirm != len(f.targets)
	if unconfirmed || f.pauseChanged {
		s.Show(w, r, rd, http.StatusOK, s.confirmPage(r, rd, &f))
		return
	}
	reports, mistake := s.newCall(rd, &f).send(r.Context())
	if mistake != nil {
		forms.ShowAgain(s.Env, w, r, rd, mistake, s.confirmPage(r, rd, &f), formFields()...)
		return
	}
	forms.Await(r.Context(), s.Env, reports...)
	site.SetFlash(w, forms.FlashOfAll(f.action.done, f.action.Noun, reports))
	if first := reports[0]; len(reports) == 1 && first.Run != "" && first.Result != outcome.Refused {
		forms.GoToRun(w, r, first.Run, f.targets[0].job)
		return
	}
	site.GoTo(w, r, f.next)
}

// formFields returns the inputs of the confirmation.
func formFields() []string { return []string{"until", "reason", "hold"} }

// form reads the posted fields and looks up the jobs or runs that they name.
func (s Pages) form(r *http.Request, rd site.Reader) (form, error) {
	v := r.PostForm
	f := form{confirm: -1, seen: v.Get("seen"), reason: v.Get("reason"), hold: strings.TrimSpace(v.Get("hold")), next: view.LocalPath(v.Get("next"))}
	i := slices.IndexFunc(All(), func(a Action) bool { return a.Name == v.Get("action") })
	if s.Writer == nil {
		return f, site.NotFound("This server is read-only.")
	}
	if i < 0 {
		return f, site.BadRequest(fmt.Sprintf("There is no action %q.", v.Get("action")))
	}
	f.action = All()[i]
	if f.action.Name == "pause" && f.hold != "" {
		f.action.done, f.action.do = "Held", adjust(adjustments.Hold)
	}
	if err := rd.Who.For(f.action.Role).May(f.action.Role); err != nil {
		return f, err
	}
	if text := v.Get("confirm"); text != "" {
		n, err := strconv.Atoi(text)
		if err != nil || n < 0 {
			return f, site.BadRequest("The confirmed count is not a number.")
		}
		f.confirm = n
	}
	most := forms.MaxTargets
	if f.action.settles != nil {
		most = maxLetters
	}
	var err error
	f.targets, err = s.targets(r.Context(), rd, f.action.Noun, v, most)
	if err == nil && len(f.targets) == 0 {
		err = site.BadRequest("Nothing is selected. Select at least one row.")
	}
	if err == nil && len(f.targets) > most {
		err = site.BadRequest(fmt.Sprintf("%d are selected, but at most %d can be changed at once.", len(f.targets), most))
	}
	if err != nil {
		return f, err
	}
	err = s.readState(r.Context(), &f.action, f.targets)
	if f.action.Noun == "job" {
		f.group = groupOf(v, len(f.targets))
	}
	if f.action.Name == "resume" {
		f.release = v["release"]
	}
	f.findOverrides(v, rd.Clock)
	f.pauseChanged = f.replacesUnseenPause(v)
	if f.action.Name == "pause" && f.hold != "" {
		f.leftOut = nil // a hold leaves pauses as they are
	}
	for _, name := range f.pausedInDefinition() {
		f.leftOut[name] = true
	}
	if f.seen == "" && f.action.Name != "delete" { // the confirmation then has a key, and counts once
		f.seen = rd.Clock.Moment(rd.Clock.Now).ISO
	}
	return f, err
}

// readUntil reads the end of a pause or a mute, which may be empty.
func (f *form) readUntil(text string, c view.Clock) error {
	if strings.TrimSpace(text) == "" {
		return nil
	}
	until, err := periods.ParseEnd(text, c.Zone, c.Now)
	if err != nil {
		return site.BadField("until", err.Error()+".")
	}
	if !until.After(c.Now) {
		return site.BadField("until", c.Moment(until).Full+" is in the past. Choose a later time.")
	}
	f.until = until.In(c.Zone)
	return nil
}
