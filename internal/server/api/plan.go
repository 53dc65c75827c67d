package api

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"io"
	"net/http"
	"slices"
	"time"

	"github.com/danielgtaylor/huma/v2"
	"github.com/danielgtaylor/huma/v2/adapters/humago"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/plan"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// setBody is the body of requests about a set of jobs.
type setBody struct {
	// Jobs are definitions, as for PUT.
	Jobs []job.Job `json:"jobs"`
	// Prune are files, folders or named sets. Their jobs are removed if they are missing in Jobs.
	// A folder or set that ends in /... includes its subfolders.
	Prune []string `json:"prune,omitempty"`
	// Clusters are the clusters to create topics for.
	Clusters []string `json:"clusters,omitempty"`
	// Commit is the revision of the files, for the audit log.
	Commit string `json:"commit,omitempty"`

	// From and Hours are the time that a plan covers.
	Hours int       `json:"hours,omitzero"`
	From  time.Time `json:"from,omitzero"`
	// DryRun makes apply only return what it would do.
	DryRun bool `json:"dry_run,omitzero"`

	// emptyLimits has the fields that limit nothing, by job.
	emptyLimits map[string][]string
	// file is set if the body is a job file. It shares its jobs with Jobs.
	file jobfile.Set
}

const (
	maxHours = 31 * 24
	maxPrune = 1000
)

// setInput passes the body on as readBody has left it. As a field, huma would copy it.
type setInput struct {
	body io.Reader
	file bool // it is a job file
}

// Resolve implements huma.Resolver.
func (in *setInput) Resolve(ctx huma.Context) []error {
	r, _ := humago.Unwrap(ctx)
	in.body, in.file = ctx.BodyReader(), isJobFile(r)
	return nil
}

func (s *server) decodeSet(ctx context.Context, in *setInput) (setBody, error) {
	if !in.file {
		return set(in.body)
	}
	b, err := setOfFile(in.body)
	if err != nil {
		return b, err
	}
	_, err = edits.KeepLegacyWindows(&b.file, func() (map[string]topic.Job, error) { return s.visibleDefinitions(ctx) })
	return b, err
}

type forecastOutput struct{ Body edits.Forecast }

type changesOutput struct {
	Body struct {
		Changes []edits.Change `json:"changes"`
	}
}

func (s *server) plans() {
	const tag = "Jobs"
	bad := []int{http.StatusBadRequest, http.StatusRequestEntityTooLarge}
	register(s, operation{
		id: "plan-jobs", route: routes.PlanJobs, tag: tag, role: access.Viewer, set: true, noHistory: true, errors: bad,
		summary: "Show which due times a set of jobs would add, move or remove", about: "This changes nothing.",
	}, s.plan)
	register(s, operation{
		id: "apply-jobs", route: routes.ApplyJobs, tag: tag, role: access.Editor, set: true, noHistory: true, errors: bad,
		summary: "Apply a set of jobs", about: "Only changed jobs are written. This overwrites changes that others have made to those jobs, without a conflict check.",
	}, s.apply)
	register(s, operation{
		id: "next-due", route: routes.GetNextDue, tag: tag, role: access.Viewer, errors: []int{http.StatusNotFound},
		summary: "List the next due times of a job",
	}, s.next)
	register(s, operation{
		id: "load", route: routes.GetLoad, tag: "System", role: access.Viewer,
		summary: "Count the due times in each of the next minutes",
	}, s.load)
}

// set decodes and validates a set of jobs. It stops at the first invalid job.
func set(body io.Reader) (setBody, error) {
	b := setBody{emptyLimits: map[string][]string{}}
	dec := jsontext.NewDecoder(body)
	if dec.PeekKind() != '{' {
		return b, huma.Error400BadRequest("the body is not a JSON object; a job file needs Content-Type: application/yaml")
	}
	err := json.UnmarshalDecode(dec, &b, json.RejectUnknownMembers(true), json.WithUnmarshalers(json.UnmarshalFromFunc(b.readJob)))
	if invalid, ok := errors.AsType[huma.StatusError](err); ok {
		return b, invalid
	}
	if path, message := wrongType(err, nil, ""); path != "" {
		return b, huma.Error400BadRequest("the body is not a valid set of jobs: " + path + " " + message)
	}
	if err != nil {
		return b, huma.Error400BadRequest("the body is not a valid set of jobs: " + err.Error())
	}
	switch _, err := dec.ReadToken(); {
	case !errors.Is(err, io.EOF):
		return b, huma.Error400BadRequest("the body continues after the set of jobs")
	case b.Jobs == nil: // an apply with prune would remove everything
		return b, field("body.jobs", "is missing; an empty set is []", "")
	case len(b.Prune) > maxPrune || len(b.Clusters) > maxPrune:
		return b, field("body.prune", "and clusters can have at most 1,000 entries", "")
	case slices.Contains(b.Prune, ""): // it would stand for all files
		return b, field("body.prune", "has an empty path", "")
	case slices.Contains(b.Clusters, ""):
		return b, field("body.clusters", "has an empty name", "")
	case b.Hours < 0 || b.Hours > maxHours:
		return b, field("body.hours", "must be between 1 and 744", "")
	}
	return b, nil
}

// readJob decodes and validates the next job of a set.
func (b *setBody) readJob(dec *jsontext.Decoder, j *job.Job) error {
	value, err := dec.ReadValue()
	if err != nil {
		return err
	}
	if exceeded, ok := errors.AsType[*routes.JSONLimitError](routes.CheckJSON(value, bodyLimits())); ok {
		return exceeds("a job", exceeded)
	}
	if *j, err = definition(value); err != nil {
		return err
	}
	if problems := j.Validate(); len(problems) > 0 {
		return unprocessable(of(j.Name, problems))
	}
	if empty := emptyLimitsOf(j, value); empty != nil {
		b.emptyLimits[j.Name] = empty
	}
	return nil
}

// of adds the name of the job to its problems.
func of(name string, problems job.Problems) job.Problems {
	for i := range problems {
		problems[i].Field = "jobs." + name + "." + problems[i].Field
	}
	return problems
}

func (s *server) plan(ctx context.Context, who access.Principal, in *setInput) (*forecastOutput, error) {
	b, err := s.decodeSet(ctx, in)
	if err != nil {
		return nil, err
	}
	w := plan.Window{From: b.From}
	if w.From.IsZero() {
		w.From = s.Now()
	}
	if b.Hours == 0 {
		b.Hours = 24
	}
	w.From = w.From.Truncate(time.Second)
	w.To = w.From.Add(time.Duration(b.Hours) * time.Hour)
	f, err := s.Writer(who).Plan(ctx, edits.JobSet{Jobs: b.Jobs, Prune: b.Prune}, w)
	for i := range f.Jobs {
		c := &f.Jobs[i]
		c.Warning = warnOfEmptyLimits(c.Warning, b.emptyLimits[c.Job])
	}
	return &forecastOutput{f}, err
}

func (s *server) apply(ctx context.Context, who access.Principal, in *setInput) (*changesOutput, error) {
	b, err := s.decodeSet(ctx, in)
	if err != nil {
		return nil, err
	}
	out := &changesOutput{}
	out.Body.Changes, err = s.Writer(who).Apply(ctx, edits.JobSet{Jobs: b.Jobs, Prune: b.Prune, Clusters: b.Clusters, Commit: b.Commit}, b.DryRun)
	for i := range out.Body.Changes {
		c := &out.Body.Changes[i]
		c.Warning = warnOfEmptyLimits(c.Warning, b.emptyLimits[c.Name])
	}
	return out, err
}

type nextInput struct {
	Named
	Count int    `query:"count" minimum:"1" maximum:"10000" default:"10" doc:"Number of due times."`
	From  string `query:"from" format:"date-time" doc:"Start of the time range. Default: now."`
}

type nextOutput struct{ Body nextBody }

type nextBody struct {
	Job      string    `json:"job"`
	Schedule string    `json:"schedule,omitempty"`
	Timezone string    `json:"timezone,omitempty"`
	Words    string    `json:"words,omitempty" doc:"The schedule in words."`
	Paused   bool      `json:"paused" doc:"The job is paused, so its due times are skipped."`
	Due      []nextDue `json:"due"`
}

type nextDue struct {
	At  time.Time     `json:"at"`
	Gap time.Duration `json:"gap_ms,omitzero" doc:"Time since the previous due time."`
	Why string        `json:"why,omitempty" doc:"If due times before this one are skipped, the reason for the first of them."`
}

func (s *server) next(ctx context.Context, who access.Principal, in *nextInput) (*nextOutput, error) {
	row, err := s.getJob(ctx, who, &in.Named)
	if err != nil {
		return nil, err
	}
	from, err := parseTime(in.From, "query.from")
	if err != nil {
		return nil, err
	}
	if from.IsZero() {
		from = s.Now()
	}
	j := row.Body.Job.Job
	out := &nextOutput{nextBody{Job: j.Name, Schedule: j.Schedule, Timezone: j.Timezone, Paused: row.Body.Paused, Due: []nextDue{}}}
	g, err := jobs.FollowedGraph(ctx, s.Kafka, &j)
	if err != nil {
		return nil, err
	}
	compiled, excluded, err := job.NewCompiler().Among(g.Job).DueTimes(&j)
	if err != nil && j.Follows() != "" {
		return nil, huma.Error422UnprocessableEntity("the schedule or the calendars that the job inherits are invalid")
	}
	if err != nil {
		return nil, huma.Error422UnprocessableEntity("the job's schedule or calendars are invalid: " + err.Error())
	}
	if compiled == nil {
		return out, nil
	}
	out.Body.Words = compiled.Describe()
	p := plan.Preview{Next: compiled.Next}
	if j.Follows() != "" {
		out.Body.Timezone = compiled.Location().String()
	}
	if excluded != nil {
		p.Reason = excluded.Reason
	}
	for _, u := range p.List(from.Add(-1), in.Count) {
		d := nextDue{At: u.At.In(compiled.Location()), Why: u.Why}
		if _, named := ledger.NeedIn(d.Why); named && !who.Scope.Whole() {
			d.Why = run.BareReason(d.Why)
		}
		if !u.Since.IsZero() {
			d.Gap = u.At.Sub(u.Since)
		}
		out.Body.Due = append(out.Body.Due, d)
	}
	return out, nil
}

type loadInput struct {
	Hours   int    `query:"hours" minimum:"1" maximum:"168" default:"24" doc:"Number of hours."`
	Cluster string `query:"cluster" maxLength:"100" doc:"Only jobs of this cluster."`
}

type loadOutput struct{ Body loadBody }

type loadBody struct {
	From time.Time `json:"from"`
	// Clusters contains the number of due times in each minute from From on.
	Clusters map[string][]int `json:"clusters" doc:"Number of due times in each minute, by cluster."`
}

// load counts the due times of the next minutes.
func (s *server) load(ctx context.Context, who access.Principal, in *loadInput) (*loadOutput, error) {
	have, err := s.Kafka.Jobs(ctx, jobs.Filter{}) // a job can follow one of another cluster
	if err != nil {
		return nil, err
	}
	w := plan.Window{From: s.Now().Truncate(time.Minute)}
	w.To = w.From.Add(time.Duration(in.Hours) * time.Hour)
	byCluster := map[string][]plan.Job{}
	compiler := job.NewCompiler().Among(jobs.GraphOf(have).Job)
	for i := range have {
		st := &have[i]
		c := st.Job.Job.Cluster
		if in.Cluster != "" && c != in.Cluster || !who.Scope.Covers(c, st.Job.Job.Labels) || st.Paused || st.Aside != "" {
			continue
		}
		due, err := plan.DueOf(compiler, &st.Job.Job)
		if err != nil {
			continue // invalid definitions are never due
		}
		byCluster[c] = append(byCluster[c], plan.Job{Name: st.Job.Job.Name, Same: true, Before: due})
	}
	out := &loadOutput{loadBody{From: w.From.UTC(), Clusters: map[string][]int{}}}
	for c, all := range byCluster {
		out.Body.Clusters[c] = plan.Compare(all, w).Before.PerMinute
	}
	return out, nil
}
