package web

import (
	"cmp"
	"context"
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/lint"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// planHours is the number of hours for which due times are compared.
const planHours = 24

// previewBody explains the text in the editor.
type previewBody struct {
	Name     string
	NameAt   jobfile.Position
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
	jobfile.Position

	Tone    tone
	Code    string
	Field   string
	Message string
	Hint    string
}

// Severity returns CodeMirror's word for the tone.
func (f finding) Severity() string {
	return cmp.Or(map[tone]string{bad: "error", late: "warning"}[f.Tone], "info")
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
func (s *Site) previewOf(ctx context.Context, text string, clusters clusterList, have *history.JobRow, rd reader) previewBody {
	set, problems := clusters.parse(text)
	p := previewBody{Broken: len(problems) > 0 || len(set.Jobs) != 1}
	for _, one := range problems {
		at := jobfile.Position{Line: one.Line, Column: one.Column, EndColumn: one.EndColumn}
		p.Findings = append(p.Findings, finding{Position: at, Tone: bad, Field: one.Field, Message: one.Message, Hint: one.Hint})
	}
	if len(problems) == 0 && len(set.Jobs) != 1 {
		p.Findings = append(p.Findings, finding{Tone: bad, Message: fmt.Sprintf("There are %s in the text: the editor saves one.", counted(len(set.Jobs), "job"))})
	}
	for _, one := range lint.Check(set, rd.clock.now) {
		if one.Code == lint.Invalid {
			continue
		}
		t := late
		if one.Severity == lint.Note {
			t = none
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
	compiler := s.compilerFor(ctx, &j)
	if compiled, _, err := compiler.DueTimes(&j); err == nil {
		if p.Words = scheduleWords(&j, compiled); compiled != nil && j.Follows() != "" {
			p.Zone = compiled.Location().String()
		}
	}
	p.Upcoming = upcoming(compiler, &j, rd.clock)
	if have != nil && !p.Broken {
		p.Diff = changedOnly(diffLines(jobfile.YAML(have.Job.Job), jobfile.YAML(j)))
		p.Plan = planOf(have, s.compilerFor(ctx, &have.Job.Job), j, compiler, rd.clock)
		p.Findings = append(p.Findings, s.timerFindings(ctx, rd, have.Job.Job, j)...)
	}
	return p
}

// timerFindings warns of what saving would do to the pending timers.
func (s *Site) timerFindings(ctx context.Context, rd reader, before, after job.Job) []finding {
	if s.o.TimerWarning == nil || !rd.Edits() {
		return nil
	}
	if warning := s.o.TimerWarning(ctx, before, after); warning != "" {
		return []finding{{Tone: late, Field: "timers", Message: warning}}
	}
	return nil
}

// withoutWrongLines reads a text without the lines that have problems, so that a mistake in another
// field does not hide the due times. It returns no job if such a line may bear on them.
func withoutWrongLines(text string, clusters clusterList, problems job.Problems) (set jobfile.Set) {
	timing := regexp.MustCompile(`schedule|seconds|timezone|needs|only_on|except_on|blackouts|calendars`)
	lines := strings.Split(text, "\n")
	for range 2 { // a syntax error hides the other problems
		for _, one := range problems {
			if one.Line < 1 || one.Line > len(lines) || timing.MatchString(one.Field+one.Hint+lines[one.Line-1]) {
				return jobfile.Set{}
			}
			lines[one.Line-1] = ""
		}
		if set, problems = clusters.parse(strings.Join(lines, "\n")); len(set.Jobs) > 0 {
			break
		}
	}
	return set
}

// targetNames returns the targets of this server's notices.
func (s *Site) targetNames() (names []string) {
	if s.o.Notices == nil {
		return nil
	}
	for _, t := range s.o.Notices.Targets() {
		names = append(names, t.Name)
	}
	return names
}

// unknownTargets warns of the targets in notify that this server lacks. They are no errors,
// because the settings may get them later.
func (s *Site) unknownTargets(set *jobfile.Set, j *job.Job) (found []finding) {
	names := s.targetNames()
	hint := "no targets are defined; the Notices page says where to define them"
	if len(names) > 0 {
		hint = "it has " + strings.Join(names, ", ")
	}
	for i, rule := range j.Notify {
		for k, to := range rule.To {
			if field := fmt.Sprintf("notify[%d].to", i); !slices.Contains(names, to) {
				at := set.Position(j, fmt.Sprintf("%s[%d]", field, k), 0, 0)
				found = append(found, finding{Position: at, Tone: late, Field: field, Message: "this server has no target named " + to + ", so it cannot deliver these notices", Hint: hint})
			}
		}
	}
	return found
}

// compilerFor returns a compiler that knows the jobs that j follows, as far as the reader may see
// them: the editor's text can name any job.
func (s *Site) compilerFor(ctx context.Context, j *job.Job) *job.Compiler {
	g, err := admin.FollowedGraph(ctx, s.o.Reader, j)
	if err != nil {
		s.log.Warn("cannot read a job's dependencies, so the web editor cannot show when it will run", "job", j.Name, "error", err)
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
	if found := (finding{Position: p.NameAt, Tone: bad, Field: "name", Message: message}); !slices.Contains(p.Findings, found) {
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
	var before, after plan.Due // a job that does not compile is never due
	if !have.Paused && have.Aside == "" {
		before, _ = plan.DueOf(old, &have.Job.Job)
	}
	if requested := have.Paused && !have.Job.Job.Paused; !requested && !j.Paused {
		after, _ = plan.DueOf(edited, &j)
	}
	from := c.now.Truncate(time.Second)
	result := plan.Compare([]plan.Job{{Name: j.Name, Before: before, After: after}}, plan.Window{From: from, To: from.Add(planHours * time.Hour)})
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
	clusters, err := s.clustersInUse(r.Context(), rd, have)
	if err != nil {
		s.refuse(w, r, err)
		return
	}
	p := s.previewOf(r.Context(), unixLines(v.Get("text")), clusters, have, rd)
	if err := s.checkName(r.Context(), rd, v.Get("job"), &p); err != nil {
		s.refuse(w, r, err)
		return
	}
	s.show(w, r, rd, http.StatusOK, frame{Page: "preview", Body: p})
}
