package api

import (
	"context"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/recalls"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/timers"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// Page contains the parameters of all lists.
type Page struct {
	After string `query:"after" maxLength:"1000" doc:"Continue after the previous page; the value of its field next."`
	Limit int    `query:"limit" minimum:"1" maximum:"500" default:"100" doc:"Maximum number of items."`
}

// Named is the name of a job in a path.
type Named struct {
	Job string `path:"job" minLength:"1" maxLength:"200" doc:"Name of the job. In a URL, each / in it is written as %2F." example:"reports/nightly"`
}

// maxLabels is the maximum number of labels in a filter.
const maxLabels = 20

// Labelled is a filter for labels.
type Labelled struct {
	Label []string `query:"label,explode" maxItems:"20" doc:"Only jobs with this label, in the form name=value. All given labels must match."`
}

func (l *Labelled) labels() (map[string]string, error) {
	if len(l.Label) > maxLabels {
		return nil, field("query.label", "can be used at most 20 times", "")
	}
	all := map[string]string{}
	for _, text := range l.Label {
		name, value, ok := strings.Cut(text, "=")
		if !ok || name == "" {
			return nil, field("query.label", "is name=value", text)
		}
		if earlier, twice := all[name]; twice && earlier != value {
			return nil, field("query.label", "has two values for one name, but all labels must match", text)
		}
		all[name] = value
	}
	return all, nil
}

type jobsInput struct {
	Page
	Labelled
	Text    string `query:"text" maxLength:"200" doc:"Only jobs whose name, description or command contains this text."`
	Cluster string `query:"cluster" maxLength:"100" doc:"Only jobs of this cluster."`
	Health  string `query:"health" enum:"failing,late,running,paused,aside,ok,blocked,not_in_time,stalled,held" doc:"Only jobs in this condition."`
}

type jobsOutput struct{ Body history.JobPage }

type jobOutput struct {
	Etag string `header:"Etag" doc:"The version of the definition, for If-Match."`
	Body history.JobRow
}

type definitionsOutput struct {
	Body struct {
		Definitions []history.Definition `json:"definitions"`
	}
}

type putInput struct {
	Named
	IfMatch     string `header:"If-Match" maxLength:"100" doc:"The ETag of the job to change, or * for any version."`
	IfNoneMatch string `header:"If-None-Match" maxLength:"100" doc:"Send * to create a job only if it does not exist yet."`
	RawBody     []byte `contentType:"application/json"`
}

type putOutput struct {
	Status int
	Etag   string `header:"Etag" doc:"The new version."`
	Body   putBody
}

type putBody struct {
	Job     string `json:"job"`
	Version string `json:"version"`
	Created bool   `json:"created"`
	// Fields are the fields that changed.
	Fields  []string `json:"fields" doc:"The fields that changed."`
	Warning string   `json:"warning,omitempty" doc:"Set if the time of an @at has passed, a limit is empty, or the Kafka is passive."`
}

type deleteInput struct {
	Hurried
	Named
	IfMatch string `header:"If-Match" maxLength:"100" doc:"The ETag of the job to change, or * for any version."`
}

func (s *server) jobs() {
	const tag = "Jobs"
	register(s, operation{
		id: "list-jobs", route: routes.ListJobs, tag: tag, role: access.Viewer,
		summary: "List jobs and their state",
	}, s.listJobs)
	register(s, operation{
		id: "get-job", route: routes.GetJob, tag: tag, role: access.Viewer,
		summary: "Get a job", errors: []int{http.StatusNotFound},
		about: "The ETag is the version to send with PUT and DELETE.",
	}, s.getJob)
	register(s, operation{
		id: "list-definitions", route: routes.ListDefinitions, tag: tag, role: access.Viewer,
		summary: "List the versions of a job, newest first", errors: []int{http.StatusNotFound},
	}, s.listDefinitions)
	put := operation{
		id: "put-job", route: routes.PutJob, tag: tag, role: access.Editor, raw: true, noHistory: true,
		summary: "Create or replace a job", errors: []int{http.StatusBadRequest, http.StatusPreconditionFailed, http.StatusPreconditionRequired, http.StatusRequestEntityTooLarge},
		about: "Send the job's definition, in the form that GET on this path returns under definition.job. Missing fields get their defaults. " +
			"To replace a job, set If-Match to the ETag from that GET. To create one, set If-None-Match: *. " +
			"A change removes the signature of a signed job, unless the body has a new one.",
	}
	register(s, put, s.putJob)
	register(s, operation{
		id: "delete-job", route: routes.DeleteJob, tag: tag, role: access.Editor, status: http.StatusNoContent, noHistory: true,
		summary: "Delete a job", errors: []int{http.StatusBadRequest, http.StatusNotFound, http.StatusPreconditionFailed, http.StatusPreconditionRequired},
		about: "A command that has started runs to its end, without retries, unless POST /runs/{run}/cancel ends it. The job's other runs do not start.",
	}, s.deleteJob)
}

func (s *server) listJobs(ctx context.Context, who access.Principal, in *jobsInput) (*jobsOutput, error) {
	labels, err := in.labels()
	if err != nil {
		return nil, err
	}
	f := history.JobSearch{
		Text: in.Text, Cluster: in.Cluster, Labels: labels, Health: history.Health(in.Health), After: in.After, Limit: in.Limit,
	}
	page, err := s.History.SearchJobs(ctx, f, s.Now())
	for i := range page.Jobs {
		hideValues(who, &page.Jobs[i].Job.Job)
	}
	return &jobsOutput{page}, err
}

func (s *server) getJob(ctx context.Context, who access.Principal, in *Named) (*jobOutput, error) {
	row, err := s.History.JobRow(ctx, in.Job, s.Now())
	if err != nil {
		return nil, err
	}
	hideValues(who, &row.Job.Job)
	return &jobOutput{Etag: quoted(row.Version), Body: row}, nil
}

func (s *server) listDefinitions(ctx context.Context, who access.Principal, in *Named) (*definitionsOutput, error) {
	all, err := s.History.Definitions(ctx, in.Job)
	if err == nil && len(all) == 0 {
		err = &jobs.NotFoundError{Job: in.Job}
	}
	for i := range all {
		hideValues(who, &all[i].Job.Job)
	}
	out := &definitionsOutput{}
	out.Body.Definitions = all
	return out, err
}

func (s *server) putJob(ctx context.Context, who access.Principal, in *putInput) (*putOutput, error) {
	seen, err := precondition(s.chooseTag(ctx, in.Job, in.IfMatch), in.IfNoneMatch)
	if err != nil {
		return nil, err
	}
	j, err := definition(withName(in.RawBody, in.Job))
	if err != nil {
		return nil, err
	}
	if j.Name != in.Job {
		return nil, field("body.name", "differs from the name in the path", j.Name)
	}
	put, err := s.Writer(who).PutJob(ctx, j, seen)
	if err != nil {
		return nil, err
	}
	put.Warning = warnOfEmptyLimits(put.Warning, emptyLimitsOf(&j, in.RawBody))
	out := &putOutput{Status: http.StatusOK, Etag: quoted(put.Version), Body: putBody{Job: j.Name, Version: put.Version, Created: put.Created, Fields: put.Fields, Warning: put.Warning}}
	if put.Created {
		out.Status = http.StatusCreated
	}
	return out, nil
}

type deleteOutput struct {
	Warning string `header:"Warning" doc:"Says how many pending timers become dead letters, and whether a run may still start."`
}

func (s *server) deleteJob(ctx context.Context, who access.Principal, in *deleteInput) (*deleteOutput, error) {
	seen, err := precondition(s.chooseTag(ctx, in.Job, in.IfMatch), "")
	if err != nil {
		return nil, err
	}
	var warnings []string
	if n, err := s.History.TimersLostWith(ctx, in.Job); err == nil && n > 0 {
		warnings = append(warnings, timers.LostText(in.Job, n))
	}
	var pending recalls.Set
	if err := s.Writer(who).DeleteJob(ctx, in.Job, seen, &pending); err != nil {
		return nil, err
	}
	if !in.async() {
		warnings = append(warnings, pending.Warnings(ctx)...)
	}
	out := &deleteOutput{}
	if len(warnings) > 0 {
		out.Warning = warningHeader(strings.Join(warnings, "; "))
	}
	return out, nil
}

// chooseTag returns the ETag of a list that the job has now, or else the first. The edit checks it again.
// A proxy that compresses responses marks their ETags as weak, but they still name one version.
func (s *server) chooseTag(ctx context.Context, name, list string) string {
	list = strings.ReplaceAll(list, `W/"`, `"`)
	tags := strings.Split(strings.ReplaceAll(list, " ", ""), ",")
	if len(tags) == 1 {
		return list
	}
	stored, err := s.Kafka.Job(ctx, name)
	inScope := err == nil && access.Of(ctx).Scope.Covers(stored.Job.Cluster, stored.Job.Labels) // or the refusal would confirm a version
	if inScope && slices.Contains(tags, quoted(stored.Job.Digest())) {
		return quoted(stored.Job.Digest())
	}
	return tags[0]
}

// precondition returns the version that the client has seen. Without it, a
// change could silently undo somebody else's.
func precondition(match, none string) (string, error) {
	match, none = strings.TrimSpace(match), strings.TrimSpace(none)
	switch {
	case match != "" && none != "":
		return "", huma.Error400BadRequest("use either If-Match or If-None-Match, not both")
	case none == "*":
		return edits.NoVersion, nil
	case none != "":
		return "", huma.Error400BadRequest("If-None-Match must be *")
	case match == "":
		return "", huma.NewError(http.StatusPreconditionRequired,
			"set If-Match to the ETag of the job (* for any version), or use If-None-Match: * for a new job")
	case match == "*":
		return edits.AnyVersion, nil
	}
	version, ok := strings.CutPrefix(match, `"`)
	version, closed := strings.CutSuffix(version, `"`)
	if !ok || !closed || version == "" || strings.ContainsAny(version, `",`) {
		return "", huma.Error400BadRequest(`If-Match must be one ETag in quotes, such as "0123456789abcdef", or *`)
	}
	return version, nil
}

// withName adds the name to a JSON object without one. It returns any other body as it is.
func withName(body []byte, name string) []byte {
	var fields map[string]jsontext.Value
	if json.Unmarshal(body, &fields) != nil || fields == nil || fields["name"] != nil {
		return body
	}
	fields["name"], _ = json.Marshal(name) // invalid UTF-8 leaves the name missing
	named, _ := json.Marshal(fields)       // the values were read as JSON
	return named
}

// definition decodes a job from a body.
func definition(body []byte) (job.Job, error) {
	if !jsontext.Value(body).IsValid() {
		return job.Job{}, huma.Error400BadRequest("the body is not valid JSON")
	}
	var named struct {
		Name string `json:"name"`
	}
	if json.Unmarshal(body, &named) == nil && named.Name == "" {
		return job.Job{}, field("body.name", "is missing", "")
	}
	record := slices.Concat([]byte(`{"v":1,"job":`), body, []byte(`}`))
	decoded, err := topic.DecodeJob(record)
	if path, message := wrongType(err, record, "/job"); path != "" {
		return job.Job{}, field("body."+path, message, "")
	}
	if err != nil {
		return job.Job{}, huma.Error422UnprocessableEntity("the body is not a valid job", &huma.ErrorDetail{Message: err.Error(), Location: "body"})
	}
	for _, unknown := range slices.Sorted(maps.Keys(decoded.Job.Unknown)) {
		return job.Job{}, field("body."+unknown, "is not a field of a job"+keyHint(unknown), "")
	}
	decoded.Job.Schedule = schedule.Normalise(decoded.Job.Schedule)
	return decoded.Job, checkJobFields(body)
}

// keyHint returns the end of a message with a field's name in JSON, if job files have another.
func keyHint(name string) string {
	for f := range new(job.Job).Fields {
		if f.Name == name && f.Key() != name {
			return "; in JSON it is the number " + f.Key()
		}
	}
	return ""
}

// parseTime parses an optional time of a query.
func parseTime(text, where string) (time.Time, error) {
	if text == "" {
		return time.Time{}, nil
	}
	at, ok := schedule.SpeltInstant(text)
	if !ok {
		return time.Time{}, field(where, "must be a time such as 2026-11-29T03:00:00Z", text)
	}
	return at, nil
}
