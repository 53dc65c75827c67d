package editor

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/lint"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// planHours is the number of hours for which due times are compared.
const planHours = 24

// previewBody explains the text in the editor.
type previewBody struct {
	Name     string
	NameAt   jobfile.Position
	Words    string
	Zone     string
	Upcoming []summary.DueTime
	Findings []finding
	Broken   bool // it cannot be saved as it is
	Diff     []view.DiffLine
	Plan     *planned
}

// finding is an error or a likely mistake.
type finding struct {
	jobfile.Position

	Tone    view.Tone
	Code    string
	Field   string
	Message string
	Hint    string
}

// Severity returns CodeMirror's word for the tone.
func (f finding) Severity() string {
	return cmp.Or(map[view.Tone]string{view.Bad: "error", view.Late: "warning"}[f.Tone], "info")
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

// previewOf explains a text and compares it with the current job.
func (s Pages) previewOf(ctx context.Context, text string, clusters forms.ClusterList, have *history.JobRow, rd site.Reader) previewBody {
	set, problems := parseIn(clusters, text)
	p := previewBody{Broken: len(problems) > 0 || len(set.Jobs) != 1}
	for _, one := range problems {
		at := jobfile.Position{Line: one.Line, Column: one.Column, EndColumn: one.EndColumn}
		p.Findings = append(p.Findings, finding{Position: at, Tone: view.Bad, Field: one.Field, Message: one.Message, Hint: one.Hint})
	}
	if len(problems) == 0 && len(set.Jobs) != 1 {
		p.Findings = append(p.Findings, finding{Tone: view.Bad, Message: fmt.Sprintf("There are %s in the text: the editor saves one.", view.Counted(len(set.Jobs), "job"))})
	}
	for _, one := range lint.Check(set, rd.Clock.Now) {
		if one.Code == lint.Invalid {
			continue
		}
		t := view.Late
		if one.Severity == lint.Note {
			t = view.Neutral
		}
		p.Findings = append(p.Findings, finding{Position: one.Position, Tone: t, Code: string(one.Code), Field: one.Field, Message: one.Message, Hint: one.Hint})
	}
	if len(set.Jobs) == 0 {
		set = withoutWrongLines(text, clusters, problems)
	}
	if len(set.Jobs) == 0 {
		return p
	}
	j := set.Jobs[0]
	p.Name, p.NameAt, p.Zone = j.Name, set.Position(&j, "name", 0, 0), j.Timezone
	p.Findings = append(p.Findings, s.unknownTargets(&set, &j)...)
	if err := rd.Who.MayWith(access.Editor, j.Name, j.Cluster, j.Labels); err != nil && rd.Edits() {
		p.Findings = append(p.Findings, finding{Position: p.NameAt, Tone: view.Late, Message: "saving would fail: " + err.Error()})
	}
	if !p.Broken {
		p.Findings = append(s.refusals(ctx, rd, &set, have), p.Findings...)
	}
	compiler := s.compilerFor(ctx, &j)
	if compiled, _, err := compiler.DueTimes(&j); err == nil {
		if p.Words = summary.ScheduleWords(&j, compiled); compiled != nil && j.Follows() != "" {
			p.Zone = compiled.Location().String()
		}
	}
	p.Upcoming = summary.Upcoming(compiler, &j, nil, rd.Clock)
	if have != nil && !p.Broken {
		p.Diff = changedOnly(view.Diff(jobfile.YAML(have.Job.Job), jobfile.YAML(j)))
		p.Plan = planOf(have, s.compilerFor(ctx, &have.Job.Job), j, compiler, rd.Clock)
		p.Findings = append(p.Findings, s.timerFindings(ctx, rd, have.Job.Job, j)...)
	}
	return p
}

// checkPatience is how long the preview waits for Kafka.
const checkPatience = 3 * time.Second

// refusals returns why Save would refuse a job whose text is valid, such as for a dependency that does not exist.
func (s Pages) refusals(ctx context.Context, rd site.Reader, set *jobfile.Set, have *history.JobRow) (found []finding) {
	if s.Hosts == nil {
		return nil
	}
	var before *job.Job
	if have != nil {
		before = &have.Job.Job
	}
	ctx, cancel := context.WithTimeout(ctx, checkPatience)
	defer cancel()
	j := &set.Jobs[0]
	err := s.Hosts.Editor(rd.Author()).CheckPut(ctx, before, *j)
	if err == nil || errors.As(err, new(*access.DeniedError)) { // that has its own finding
		return nil
	}
	invalid, ok := errors.AsType[*change.InvalidError](err)
	if !ok {
		return []finding{{Tone: view.Late, Message: "the dependencies could not be checked: " + err.Error()}}
	}
	for _, p := range invalid.Problems {
		found = append(found, finding{Position: set.Position(j, p.Field, 0, 0), Tone: view.Bad, Field: p.Field, Message: p.Message, Hint: p.Hint})
	}
	return found
}

// timerFindings warns of what saving would do to the pending timers.
func (s Pages) timerFindings(ctx context.Context, rd site.Reader, before, after job.Job) []finding {
	if s.TimerWarning == nil || !rd.Edits() {
		return nil
	}
	if warning := s.TimerWarning(ctx, before, after); warning != "" {
		return []finding{{Tone: view.Late, Field: "timers", Message: warning}}
	}
	return nil
}

// withoutWrongLines reads a text without the lines that have problems, so that a mistake in another
// field does not hide the due times. It returns no job if such a line may bear on them.
func withoutWrongLines(text string, clusters forms.ClusterList, problems job.Problems) (set jobfile.Set) {
	timing := regexp.MustCompile(`schedule|seconds|timezone|needs|only_on|except_on|blackouts|calendars`)
	lines := strings.Split(text, "\n")
	for range 2 { // a syntax error hides the other problems
		for _, one := range problems {
			if one.Line < 1 || one.Line > len(lines) || timing.MatchString(one.Field+one.Hint+lines[one.Line-1]) {
				return jobfile.Set{}
			}
			lines[one.Line-1] = ""
		}
		if set, problems = parseIn(clusters, strings.Join(lines, "\n")); len(set.Jobs) > 0 {
			break
		}
	}
	return set
}

// targetNames returns the targets of this server's notices.
func (s Pages) targetNames() (names []string) {
	if s.Notices == nil {
		return nil
	}
	for _, t := range s.Notices.Targets() {
		names = append(names, t.Name)
	}
	return names
}

// unknownTargets warns of the targets in notify that this server lacks. They are no errors,
// because the settings may get them later.
func (s Pages) unknownTargets(set *jobfile.Set, j *job.Job) (found []finding) {
	names := s.targetNames()
	hint := "no targets are defined; the Notices page says where to define them"
	if len(names) > 0 {
		hint = "it has " + strings.Join(names, ", ")
	}
	for i, rule := range j.Notify {
		for k, to := range rule.To {
			if field := fmt.Sprintf("notify[%d].to", i); !slices.Contains(names, to) {
				at := set.Position(j, fmt.Sprintf("%s[%d]", field, k), 0, 0)
				found = append(found, finding{Position: at, Tone: view.Late, Field: field, Message: "this server has no target named " + to + ", so it cannot deliver these notices", Hint: hint})
			}
		}
	}
	return found
}

// compilerFor returns a compiler that knows the jobs that j follows, as far as the reader may see
// them: the editor's text can name any job.
func (s Pages) compilerFor(ctx context.Context, j *job.Job) *job.Compiler {
	g, err := jobs.FollowedGraph(ctx, s.Reader, j)
	if err != nil {
		s.Log.Warn("cannot read a job's dependencies, so the web editor cannot show when it will run", "job", j.Name, "error", err)
		return job.NewCompiler()
	}
	return job.NewCompiler().Among(g.Job)
}

// checkName adds a finding if the text of the job name gives it another name, or if that of a
// new job ("") has the name of a job that the reader may see.
func (s Pages) checkName(ctx context.Context, rd site.Reader, name string, p *previewBody) error {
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
	if found := (finding{Position: p.NameAt, Tone: view.Bad, Field: "name", Message: message}); !slices.Contains(p.Findings, found) {
		p.Findings = slices.Insert(p.Findings, 0, found)
	}
}

func takenText(name string) string {
	return "a job named " + name + " already exists. Choose another name, or edit that job."
}

func renamedText(name string) string {
	return "the text names job " + name + ". A job keeps its name. To rename it, copy it and delete the original."
}

// changedOnly returns nil if no line differs.
func changedOnly(all []view.DiffLine) []view.DiffLine {
	if slices.ContainsFunc(all, func(l view.DiffLine) bool { return l.Class != "" }) {
		return all
	}
	return nil
}

// listedFires is the number of changed due times that are listed.
const listedFires = 10

// planOf compares the due times of the next hours before and after an edit.
func planOf(have *history.JobRow, old *job.Compiler, j job.Job, edited *job.Compiler, c view.Clock) *planned {
	var before, after plan.Due // a job that does not compile is never due
	if !have.Paused && have.Aside == "" {
		before, _ = plan.DueOf(old, &have.Job.Job)
	}
	if requested := have.Paused && !have.Job.Job.Paused; !requested && !j.Paused {
		after, _ = plan.DueOf(edited, &j)
	}
	from := c.Now.Truncate(time.Second)
	result := plan.Compare([]plan.Job{{Name: j.Name, Before: before, After: after}}, plan.Window{From: from, To: from.Add(planHours * time.Hour)})
	d := result.Jobs[0]
	p := &planned{Added: d.Added, Removed: d.Removed, Moved: d.Moved, Kept: d.Kept, More: max(0, len(d.Fires)-listedFires)}
	for _, f := range d.Fires[:min(listedFires, len(d.Fires))] {
		switch f.Kind {
		case plan.Added:
			p.Fires = append(p.Fires, plannedFire{"add", c.Short(f.Now)})
		case plan.Removed:
			p.Fires = append(p.Fires, plannedFire{"del", c.Short(f.Was)})
		case plan.Moved:
			p.Fires = append(p.Fires, plannedFire{"", c.Short(f.Was) + " → " + c.Short(f.Now)})
		}
	}
	return p
}

// Preview answers the editor while the reader types.
func (s Pages) Preview(w http.ResponseWriter, r *http.Request) {
	rd, v := s.ReaderOf(r), r.PostForm
	have, err := s.currentJob(r.Context(), rd, v.Get("job"))
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	clusters, err := forms.ClustersInUse(r.Context(), s.Env, rd, have)
	if err != nil {
		s.Refuse(w, r, err)
		return
	}
	p := s.previewOf(r.Context(), unixLines(v.Get("text")), clusters, have, rd)
	if err := s.checkName(r.Context(), rd, v.Get("job"), &p); err != nil {
		s.Refuse(w, r, err)
		return
	}
	s.Show(w, r, rd, http.StatusOK, site.Frame{Page: "preview", Body: p})
}
