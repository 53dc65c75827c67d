package editor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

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
	CopyOf   string // the job that a new one is a copy of
	Restores string // the earlier version that the text is

	Clusters []string // those that the reader may use

	targets []string // of notices, for completion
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
func (b editBody) frame() site.Frame {
	title := "New job"
	if b.Name != "" {
		title = "Edit " + b.Name
	}
	return site.Frame{Page: "edit", Timeless: true, Title: title, Nav: "/jobs", Body: b}
}

// conflict describes a change that another editor saved first.
type conflict struct {
	Gone  bool // the job was deleted
	By    string
	At    view.Moment
	Lines []view.DiffLine // from the version that the reader opened to the current one
}

// fileName is the file name that the parser and the lints see.
const fileName = "job.yaml"

func newJobText(zone *time.Location, clusters forms.ClusterList) string {
	text := "jobs:\n  - name: my/job\n    schedule: \"0 3 * * *\"\n    timezone: " + zone.String() + "\n"
	if len(clusters) > 0 {
		text += "    cluster: " + clusters[0] + "\n"
	}
	return text + "    # notify: {when: [failing, stalled, recovered], to: TARGET}\n    command: echo hello\n"
}

// Edit opens the editor: empty, with a job, with a copy of one (?copy=NAME), or with an earlier
// version (?version=V).
func (s Pages) Edit(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	if s.Writer == nil {
		return site.Frame{}, site.NotFound("This server is read-only.")
	}
	if err := rd.Who.May(access.Editor); err != nil {
		return site.Frame{}, err
	}
	name, v := r.PathValue("name"), r.URL.Query()
	b := s.newEditBody("")
	if name == "" {
		b.CopyOf = v.Get("copy")
	}
	var have *history.JobRow
	if from := cmp.Or(name, b.CopyOf); from != "" {
		def, current, err := s.definitionToEdit(ctx, rd, from, v.Get("version"))
		if err != nil {
			return site.Frame{}, err
		}
		if !edits.Writable(def) {
			b.Foreign = "This job has a setting that the editor cannot write. Change it with belfry apply."
		}
		if b.Back, b.Restores = view.JobPath(from), v.Get("version"); b.CopyOf != "" {
			def.Name += "-copy"
		} else if have = current; have != nil { // a deleted job is restored as a new one
			b.Name, b.Seen = name, have.Version
			b.warnOf(&have.Job.Job)
		}
		def.Schedule = cmp.Or(v.Get("schedule"), def.Schedule)
		b.Text, b.Signed = jobfile.YAML(def), b.Signed || def.Signature != ""
	}
	clusters, err := forms.ClustersInUse(ctx, s.Env, rd, have)
	if err != nil {
		return site.Frame{}, err
	}
	b.Text = cmp.Or(b.Text, newJobText(rd.Clock.Zone, clusters))
	b.Clusters = clusters.Offered(rd)
	b.Preview = s.previewOf(ctx, b.Text, clusters, have, rd)
	return b.frame(), s.checkName(ctx, rd, b.Name, &b.Preview)
}

// newEditBody returns the editor of a new job.
func (s Pages) newEditBody(text string) editBody {
	return editBody{Text: text, Back: "/jobs", Seen: edits.NoVersion, targets: s.targetNames()}
}

// warnOf notes what an edit of the job puts at risk.
func (b *editBody) warnOf(current *job.Job) {
	b.File, b.Signed = current.Source, current.Signature != ""
}

// definitionToEdit returns a version of a job, or the current one for "". It also returns the
// current job, which is nil if it was deleted.
func (s Pages) definitionToEdit(ctx context.Context, rd site.Reader, name, version string) (job.Job, *history.JobRow, error) {
	current, err := s.currentJob(ctx, rd, name)
	switch {
	case err != nil:
		return job.Job{}, nil, err
	case version == "" && current == nil:
		return job.Job{}, nil, &jobs.NotFoundError{Job: name}
	case version == "":
		return current.Job.Job, current, nil
	}
	all, err := s.History.Definitions(ctx, name)
	if err != nil {
		return job.Job{}, nil, fmt.Errorf("reading the versions of %s: %w", name, err)
	}
	at := slices.IndexFunc(all, func(d history.Definition) bool { return d.Version == version })
	if at < 0 {
		return job.Job{}, nil, site.NotFound("The history has no version " + version + " of job " + name + ".")
	}
	return all[at].Job.Job, current, nil
}

// currentJob returns the job with that name, or nil if there is none that the
// reader may see.
func (s Pages) currentJob(ctx context.Context, rd site.Reader, name string) (*history.JobRow, error) {
	row, err := s.History.JobRow(ctx, name, rd.Clock.Now)
	switch {
	case errors.As(err, new(*jobs.NotFoundError)):
		return nil, nil
	case err != nil:
		return nil, fmt.Errorf("reading job %s: %w", name, err)
	}
	return &row, nil
}

// unixLines undoes the line endings that forms send.
func unixLines(text string) string { return strings.ReplaceAll(text, "\r\n", "\n") }

// Save puts the edited job into force unless another editor saved it first.
func (s Pages) Save(w http.ResponseWriter, r *http.Request) {
	rd, v := s.ReaderOf(r), r.PostForm
	if s.Writer == nil {
		s.Refuse(w, r, site.NotFound("This server is read-only."))
		return
	}
	name := cmp.Or(r.PathValue("name"), v.Get("job"))
	b := s.newEditBody(unixLines(v.Get("text")))
	if name != "" { // a new job never replaces one, whatever the form says
		b.Name, b.Back, b.Seen = name, view.JobPath(name), v.Get("seen")
	}
	have, err := s.currentJob(r.Context(), rd, name)
	if have != nil {
		b.warnOf(&have.Job.Job)
	}
	var clusters forms.ClusterList
	if err == nil {
		clusters, err = forms.ClustersInUse(r.Context(), s.Env, rd, have)
	}
	if err == nil {
		b.Clusters = clusters.Offered(rd)
		b.Preview = s.previewOf(r.Context(), b.Text, clusters, have, rd)
		err = s.checkName(r.Context(), rd, name, &b.Preview)
	}
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	set, problems := parseIn(clusters, b.Text)
	switch {
	case len(problems) > 0 || len(set.Jobs) != 1:
		b.Problem = "The job was not saved: the definition has errors."
	case name != "" && set.Jobs[0].Name != name:
		b.Problem = "The job was not saved: " + renamedText(set.Jobs[0].Name)
	default:
		j := set.Jobs[0]
		j.Source = ""
		if have != nil { // the text cannot say these
			j.Source, j.Unknown = have.Job.Job.Source, have.Job.Job.Unknown
		}
		s.put(w, r, rd, &b, j)
		return
	}
	s.Show(w, r, rd, http.StatusUnprocessableEntity, b.frame())
}

// put saves the job and shows the result.
func (s Pages) put(w http.ResponseWriter, r *http.Request, rd site.Reader, b *editBody, j job.Job) {
	put, err := s.WriterOf(rd).PutJob(r.Context(), j, b.Seen)
	var version *edits.VersionError
	var invalid *change.InvalidError
	status := http.StatusUnprocessableEntity
	switch {
	case err == nil:
		saved := site.Flash{Tone: view.Good, Text: "Saved " + j.Name + "."}
		if !put.Created && len(put.Fields) == 0 {
			saved = site.Flash{Tone: view.Neutral, Text: j.Name + " has not changed, so there was nothing to save."}
		}
		if put.Warning != "" {
			saved = site.WithWarnings(saved, []string{put.Warning})
		}
		site.SetFlash(w, saved)
		http.Redirect(w, r, view.JobPath(j.Name), http.StatusSeeOther)
		return
	case errors.As(err, &version) && b.Name == "":
		status, b.Problem = http.StatusConflict, "The job was not saved: "+takenText(j.Name)
		b.Preview.refuseName(takenText(j.Name))
	case errors.As(err, &version):
		status = http.StatusConflict
		b.Conflict = s.conflictOf(r.Context(), rd, j.Name, version)
		b.Seen = version.Current
	case errors.As(err, &invalid):
		b.Problem = "The job was not saved: " + strings.ReplaceAll(invalid.Problems.Error(), "\n", "; ")
	default:
		status, b.Problem = site.StatusOf(err), "The job was not saved: "+err.Error()
		s.Log.Warn("a job could not be saved", "job", j.Name, "error", err)
	}
	s.Show(w, r, rd, status, b.frame())
}

// conflictOf describes the change that was saved first.
func (s Pages) conflictOf(ctx context.Context, rd site.Reader, name string, e *edits.VersionError) *conflict {
	c := &conflict{Gone: e.Current == edits.NoVersion}
	definitions, err := s.History.Definitions(ctx, name)
	if err != nil || c.Gone {
		return c
	}
	var was, is string
	for _, d := range rd.Seen(definitions) {
		switch d.Version {
		case e.Current:
			is = jobfile.YAML(d.Job.Job)
			c.By, c.At = d.AppliedBy, rd.Clock.Moment(d.AppliedAt)
		case e.Seen:
			was = jobfile.YAML(d.Job.Job)
		}
	}
	c.Lines = view.Diff(was, is)
	return c
}
