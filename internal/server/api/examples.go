package api

import (
	"reflect"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// introduction is the text at the top of the API's page, in Markdown.
const introduction = "Manage the jobs of a Belfry installation. Durations are in milliseconds, times in RFC 3339 format.\n\n" +
	"Send a token from `belfry token create` as `Authorization: Bearer TOKEN`. " +
	"In a path, write the `/` in a job's name as `%2F`: `/jobs/reports%2Fnightly`."

// annotate adds what the document needs for people: the order of the tags, examples, and the
// meaning of a job's fields.
func annotate(doc *huma.OpenAPI) {
	for _, tag := range []string{"Jobs", "Runs", "Timers", "Dead letters", "Backfill", "Chains", "Notices", "Audit", "Events", "Figures", "System", "Access"} {
		doc.Tags = append(doc.Tags, &huma.Tag{Name: tag})
	}
	doc.Tags = append(doc.Tags, &huma.Tag{Name: "From Kafka", Description: "Up to date, but slower than the history"})
	bodies, values := exampleBodies(), exampleValues()
	for _, op := range operationsOf(doc) {
		if body, ok := bodies[op.OperationID]; ok {
			op.RequestBody.Content["application/json"].Example = body
		}
		for _, p := range op.Parameters {
			if p.In == "path" && len(p.Schema.Examples) > 0 { // Swagger UI fills its form only from here
				p.Example = p.Schema.Examples[0]
			}
		}
	}
	for _, s := range doc.Components.Schemas.Map() {
		for name, p := range s.Properties {
			if value, ok := values[name]; ok && p.Type == huma.TypeString && p.Format == "" && p.Enum == nil && p.Examples == nil {
				p.Examples = []any{value}
			}
		}
	}
	problem := doc.Components.Schemas.Map()["ErrorModel"]
	describeProblem(problem)
	problem.Examples = []any{object{
		"title": "Unprocessable Entity", "status": 422, "code": "invalid", "detail": "validation failed",
		"errors": []object{{"location": "query.limit", "message": "expected number <= 500", "value": 1000}},
	}}
	definition := describeFields(doc.Components.Schemas, new(job.Job))
	definition.Examples = []any{exampleJob()}
}

// describeFields gives the properties of a group's schema, and of its parts, the help of their
// declarations. It returns the schema.
func describeFields(registry huma.Registry, g job.Group) *huma.Schema {
	s := registry.Schema(reflect.TypeOf(g).Elem(), false, "")
	for f := range g.Fields {
		if p := s.Properties[f.Key()]; p != nil {
			if p.Description = f.Help; f.Key() != f.Name {
				p.Description += " Job files call it `" + f.Name + "`."
			}
		}
		if part := f.Parts(); part != nil {
			describeFields(registry, part)
		}
	}
	return s
}

type object = map[string]any

func exampleJob() object {
	return object{
		"name": "reports/nightly", "schedule": "0 3 * * *", "timezone": "Europe/Berlin", "cluster": "cluster-a",
		"command": []string{"/bin/sh", "-c", "make-report"}, "retries": 2, "timeout_ms": 600_000, "timers": object{"max_pending": 1000}, "labels": object{"team": "data"},
	}
}

// exampleBodies returns a request body by operation. A viewer would otherwise make one up from all
// fields of the schema, which no server accepts. A test sends each.
func exampleBodies() map[string]object {
	jobs := []object{exampleJob()}
	return map[string]object{
		"put-job":       exampleJob(),
		"mute-job":      {"for": "2h"},
		"hold-job":      {"name": "deploy-4711"},
		"hold-jobs":     {"name": "deploy-4711", "jobs": []string{"reports/nightly"}},
		"release-jobs":  {"name": "deploy-4711", "jobs": []string{"reports/nightly"}},
		"release-job":   {"name": "deploy-4711"},
		"plan-jobs":     {"jobs": jobs, "hours": 48},
		"apply-jobs":    {"jobs": jobs, "dry_run": true},
		"run-job":       {"env": object{"MODE": "full"}},
		"set-timer":     {"in": "30m"},
		"change-timers": {"requests": []object{{"type": "set", "key": "order-17", "in": "30m"}, {"type": "cancel", "key": "order-16"}}},
		"backfill-job":  {"from": "2026-01-01", "to": "2026-01-07", "dry_run": true},
		"start-chain":   {"kind": "repair", "jobs": []string{"reports/nightly"}, "dry_run": true},
		"requeue-dead":  {"job": "reports/nightly", "dry_run": true},
		"discard-dead":  {"job": "reports/nightly", "dry_run": true},
		"rotate-token":  {"grace": "1h"},
		"create-token":  {"name": "dashboard", "role": "viewer", "scope": object{"labels": object{"team": "data"}}},
	}
}

// exampleValues returns a value by the name of a text field, for the examples of answers.
func exampleValues() map[string]string {
	return map[string]string{
		"job": "reports/nightly", "run": "5d1c7e0a-93b4-5f62-8a17-c40e6b2d9f35", "cluster": "cluster-a", "worker": "worker-1",
		"schedule": "0 3 * * *", "timezone": "Europe/Berlin", "by": "alice", "applied_by": "alice",
	}
}
