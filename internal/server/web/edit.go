package web

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"reflect"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/lint"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// planHours is the number of hours for which due times are compared.
const planHours = 24

// editBody is the editor of one job.
type editBody struct {
	Name     string // empty of a new job
	Text     string
	Seen     string // the version that is edited
	Back     string
	Preview  previewBody
	Conflict *conflict
	Problem  string // why it was not saved
	Foreign  string // why the definition cannot be edited here
	Signed   bool   // a change ends the job's signature
	File     string // where the job comes from
}

// Action returns where the form is sent. /edit/preview is the live preview, so the job of that
// name is only named in the form.
func (b editBody) Action() string {
	if b.Name == "preview" {
		return "/edit/"
	}
	return "/edit/" + b.Name
}

// frame returns the editor's page.
func (b editBody) frame() frame {
	title := "New job"
	if b.Name != "" {
		title = "Edit " + b.Name
	}
	return frame{Page: "edit", Title: title, Nav: "/jobs", Body: b}
}

// conflict describes a change that another editor saved first.
type conflict struct {
	Gone  bool // the job was deleted
	By    string
	At    moment
	Lines []diffLine // from the version that the reader opened to the current one
}

// previewBody explains the text in the editor.
type previewBody struct {
	Name     string
	Words    string
	Zone     string
	Upcoming []dueRow
	Findings []finding
	Broken   bool // it cannot be saved as it is
	Diff     []diffLine
	Plan     *planned
}

// finding is an error or a likely mistake.
type finding struct {
	Tone    tone
	Code    string
	Line    int
	Field   string
	Message string
	Hint    string
}

// planned counts how the due times of the next hours change.
type planned struct {
	Added, Removed, Moved, Kept int
	Fires                       []plannedFire
	More                        int
}

// plannedFire is a due time that changes.
type plannedFire struct {
	Class string
	Words string
}

// fileName is the file name that the parser and the lints see.
const fileName = "job.yaml"

func newJobText() string {
	return "jobs:\n  - name: my/job\n    schedule: \"0 3 * * *\"\n    timezone: UTC\n    command: echo hello\n"
}

func (s *Site) edit(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	if s.o.Writer == nil {
		return frame{}, &missingError{"This server changes nothing."}
	}
	if err := rd.Who.May(access.Editor); err != nil {
		return frame{}, err
	}
	name := r.PathValue("name")
	b := editBody{Name: name, Text: newJobText(), Back: "/jobs", Seen: admin.NoVersion}
	var have *history.JobRow
	if name != "" {
		row, err := s.o.History.JobRow(ctx, name, rd.clock.now)
		if err != nil {
			return frame{}, fmt.Errorf("reading job %s: %w", name, err)
		}
		def := row.Job.Job
		b.Back, b.Seen, b.File, have = jobPath(name), row.Version, def.Source, &row
		b.Text, b.Signed = def.YAML(), def.Signature != ""
		if !writable(def) {
			b.Foreign = "It holds something that the editor cannot write. Change it with belfry apply."
		}
		if schedule := r.URL.Query().Get("schedule"); schedule != "" && b.Foreign == "" {
			def.Schedule = schedule
			b.Text = def.YAML()
		}
	}
	b.Preview = s.previewOf(ctx, b.Text, have, rd.clock)
	return b.frame(), s.checkName(ctx, rd, name, &b.Preview)
}

// writable reports whether a job file can express the job completely.
func writable(def job.Job) bool {
	back, problems := jobOf(def.YAML())
	if len(problems) > 0 {
		return false
	}
	back.Source, back.Signature, back.Unknown, def.Unknown = def.Source, def.Signature, nil, nil
	return reflect.DeepEqual(back, def) || back.Digest() == def.Digest()
}

// parseText reads the text of the editor.
func parseText(text string) (job.Set, job.Problems) {
	return job.ParseAll([]job.File{{Name: fileName, Data: []byte(text), Exact: true}})
}

// jobOf reads the one job of a text.
func jobOf(text string) (job.Job, job.Problems) {
	set, problems := parseText(text)
	if len(problems) == 0 && len(set.Jobs) != 1 {
		problems = job.Problems{{File: fileName, Message: fmt.Sprintf("there are %s in the text", counted(len(set.Jobs), "job")), Hint: "the editor saves one: use belfry apply for more"}}
	}
	if len(problems) > 0 {
		return job.Job{}, problems
	}
	return set.Jobs[0], nil
}

// previewOf explains a text and compares it with the current job.
func (s *Site) previewOf(ctx context.Context, text string, have *history.JobRow, c clock) previewBody {
	set, problems := parseText(text)
	var p previewBody
	for _, one := range problems {
		p.Findings = append(p.Findings, finding{Tone: bad, Line: one.Line, Field: one.Field, Message: one.Message, Hint: one.Hint})
	}
	for _, one := range lint.Check(set, c.now) {
		if one.Code == lint.Invalid {
			continue
		}
		t := late
		if one.Severity == lint.Note {
			t = none
		}
		p.Findings = append(p.Findings, finding{Tone: t, Code: string(one.Code), Line: one.Line, Field: one.Field, Message: one.Message, Hint: one.Hint})
	}
	if len(problems) == 0 && len(set.Jobs) != 1 {
		p.Findings = append(p.Findings, finding{Tone: bad, Message: fmt.Sprintf("There are %s in the text: the editor saves one.", counted(len(set.Jobs), "job"))})
	}
	p.Broken = len(problems) > 0 || len(set.Jobs) != 1
	if len(set.Jobs) == 0 {
		return p
	}
	j := set.Jobs[0]
	p.Name, p.Zone = j.Name, j.Timezone
	compiler := s.compilerFor(ctx, &j)
	if compiled, _, err := compiler.DueTimes(&j); err == nil {
		if p.Words = scheduleWords(&j, compiled); compiled != nil && j.Follows() != "" {
			p.Zone = compiled.Location().String()
		}
	}
	p.Upcoming = upcoming(compiler, &j, c)
	if have != nil && !p.Broken {
		p.Diff = changedOnly(diffLines(have.Job.Job.YAML(), j.YAML()))
		p.Plan = planOf(have, s.compilerFor(ctx, &have.Job.Job), j, compiler, c)
	}
	return p
}

// compilerFor returns a compiler that knows the jobs that j follows, as far as the reader may see
// them: the editor's text can name any job.
func (s *Site) compilerFor(ctx context.Context, j *job.Job) *job.Compiler {
	g, err := admin.FollowedGraph(ctx, s.o.Reader, j)
	if err != nil {
		s.log.Warn("the preview lacks inherited due times", "job", j.Name, "error", err)
		return job.NewCompiler()
	}
	return job.NewCompiler().Among(g.Job)
}

// checkName adds a finding if the text of the job name gives it another name, or if that of a
// new job ("") has the name of a job that the reader may see.
func (s *Site) checkName(ctx context.Context, rd reader, name string, p *previewBody) error {
	switch {
	case p.Name == "" || p.Name == name:
	case name != "":
		p.refuseName(renamedText(p.Name))
	default:
		other, err := s.currentJob(ctx, rd, p.Name)
		if other == nil {
			return err
		}
		p.refuseName(takenText(p.Name))
	}
	return nil
}

func (p *previewBody) refuseName(message string) {
	p.Broken, p.Diff, p.Plan = true, nil, nil
	if found := (finding{Tone: bad, Field: "name", Message: message}); !slices.Contains(p.Findings, found) {
		p.Findings = slices.Insert(p.Findings, 0, found)
	}
}

func takenText(name string) string {
	return "a job named " + name + " already exists. Choose another name, or edit that job."
}

func renamedText(name string) string {
	return "the text names job " + name + ". A job keeps its name; for another one make a new job."
}

// changedOnly returns nil if no line differs.
func changedOnly(all []diffLine) []diffLine {
	if slices.ContainsFunc(all, func(l diffLine) bool { return l.Class != "" }) {
		return all
	}
	return nil
}

// listedFires is the number of changed due times that are listed.
const listedFires = 10

// planOf compares the due times of the next hours before and after an edit.
func planOf(have *history.JobRow, old *job.Compiler, j job.Job, edited *job.Compiler, c clock) *planned {
	var excluding sync.Mutex
	row := *have
	before := dueOf(&row, old, &excluding)
	row.Job.Job = j
	after := dueOf(&row, edited, &excluding)
	if after.paused = have.Paused && !have.Job.Job.Paused || j.Paused; after.paused {
		after.due = plan.Due{}
	}
	if before.paused {
		before.due = plan.Due{}
	}
	from := c.now.Truncate(time.Second)
	result := plan.Compare([]plan.Job{{Name: j.Name, Before: before.due, After: after.due}}, plan.Window{From: from, To: from.Add(planHours * time.Hour)})
	d := result.Jobs[0]
	p := &planned{Added: d.Added, Removed: d.Removed, Moved: d.Moved, Kept: d.Kept, More: max(0, len(d.Fires)-listedFires)}
	for _, f := range d.Fires[:min(listedFires, len(d.Fires))] {
		switch f.Kind {
		case plan.Added:
			p.Fires = append(p.Fires, plannedFire{"add", c.short(f.Now)})
		case plan.Removed:
			p.Fires = append(p.Fires, plannedFire{"del", c.short(f.Was)})
		case plan.Moved:
			p.Fires = append(p.Fires, plannedFire{"", c.short(f.Was) + " → " + c.short(f.Now)})
		}
	}
	return p
}

// preview answers the editor while the reader types.
func (s *Site) preview(w http.ResponseWriter, r *http.Request) {
	rd, v := s.readerOf(r), r.PostForm
	have, err := s.currentJob(r.Context(), rd, v.Get("job"))
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	p := s.previewOf(r.Context(), unixLines(v.Get("text")), have, rd.clock)
	if err := s.checkName(r.Context(), rd, v.Get("job"), &p); err != nil {
		s.refuse(w, r, err)
		return
	}
	s.show(w, r, rd, http.StatusOK, frame{Page: "preview", Body: p})
}

// currentJob returns the job with that name, or nil if there is none that the
// reader may see.
func (s *Site) currentJob(ctx context.Context, rd reader, name string) (*history.JobRow, error) {
	row, err := s.o.History.JobRow(ctx, name, rd.clock.now)
	switch {
	case errors.As(err, new(*admin.NoJobError)):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading job %s: %w", name, err)
	}
	return &row, nil
}

// unixLines undoes the line endings that forms send.
func unixLines(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

// save puts the edited job into force unless another editor saved it first.
func (s *Site) save(w http.ResponseWriter, r *http.Request) {
	rd, v := s.readerOf(r), r.PostForm
	if s.o.Writer == nil {
		s.refuse(w, r, &missingError{"This server changes nothing."})
		return
	}
	name := cmp.Or(r.PathValue("name"), v.Get("job"))
	b := editBody{Name: name, Text: unixLines(v.Get("text")), Seen: admin.NoVersion, Back: "/jobs"}
	if name != "" { // a new job never replaces one, whatever the form says
		b.Back, b.Seen = jobPath(name), v.Get("seen")
	}
	have, err := s.currentJob(r.Context(), rd, name)
	if err == nil {
		b.Preview = s.previewOf(r.Context(), b.Text, have, rd.clock)
		err = s.checkName(r.Context(), rd, name, &b.Preview)
	}
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	j, problems := jobOf(b.Text)
	switch {
	case len(problems) > 0:
		b.Problem = "It is not saved: something in it is wrong."
	case name != "" && j.Name != name:
		b.Problem = "It is not saved: " + renamedText(j.Name)
	default:
		j.Source = ""
		if have != nil { // the text cannot say these
			j.Source, j.Unknown = have.Job.Job.Source, have.Job.Job.Unknown
		}
		s.put(w, r, rd, &b, j)
		return
	}
	s.show(w, r, rd, http.StatusUnprocessableEntity, b.frame())
}

// put saves the job and shows the result.
func (s *Site) put(w http.ResponseWriter, r *http.Request, rd reader, b *editBody, j job.Job) {
	_, err := s.writer(rd).PutJob(r.Context(), j, b.Seen)
	var version *admin.VersionError
	var invalid *admin.InvalidError
	status := http.StatusUnprocessableEntity
	switch {
	case err == nil:
		setFlash(w, flash{good, "Saved " + j.Name + "."})
		http.Redirect(w, r, jobPath(j.Name), http.StatusSeeOther)
		return
	case errors.As(err, &version) && b.Name == "":
		status, b.Problem = http.StatusConflict, "It is not saved: "+takenText(j.Name)
		b.Preview.refuseName(takenText(j.Name))
	case errors.As(err, &version):
		status = http.StatusConflict
		b.Conflict = s.conflictOf(r.Context(), rd, j.Name, version)
		b.Seen = version.Current
	case errors.As(err, &invalid):
		b.Problem = "It is not saved: " + strings.ReplaceAll(invalid.Problems.Error(), "\n", "; ")
	default:
		status, b.Problem = statusOf(err), "It is not saved: "+err.Error()
		s.log.Warn("a job could not be saved", "job", j.Name, "error", err)
	}
	s.show(w, r, rd, status, b.frame())
}

// conflictOf describes the change that was saved first.
func (s *Site) conflictOf(ctx context.Context, rd reader, name string, e *admin.VersionError) *conflict {
	c := &conflict{Gone: e.Current == admin.NoVersion}
	definitions, err := s.o.History.Definitions(ctx, name)
	if err != nil || c.Gone {
		return c
	}
	var was, is string
	for _, d := range rd.seen(definitions) {
		switch d.Version {
		case e.Current:
			is = d.Job.Job.YAML()
			c.By, c.At = d.AppliedBy, rd.clock.moment(d.AppliedAt)
		case e.Seen:
			was = d.Job.Job.YAML()
		}
	}
	c.Lines = diffLines(was, is)
	return c
}
