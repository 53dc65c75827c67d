package api

import (
	"reflect"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
)

// correctSchemas corrects the schemas where huma lacks information: records preserve
// unknown fields, and some bodies are passed as bytes.
func correctSchemas(doc *huma.OpenAPI) {
	registry := doc.Components.Schemas
	definition := registry.Schema(reflect.TypeFor[job.Job](), true, "Job")
	for _, s := range registry.Map() {
		if s.Type != huma.TypeObject {
			continue
		}
		if _, ok := s.Properties["Unknown"]; ok {
			delete(s.Properties, "Unknown")
			s.Required = without(s.Required, "Unknown")
			s.AdditionalProperties = true
		}
		requestsRun := s.Properties["env"] != nil && s.Properties["downstream"] != nil
		setsTimer := s.Properties["at"] != nil && s.Properties["in"] != nil
		if requestsRun || setsTimer {
			optional(s)
		}
		if record, ok := s.Properties["record"]; ok { // JSON in JSON, which huma takes for bytes
			s.Properties["record"] = &huma.Schema{Description: record.Description}
		}
	}
	streams(doc)
	describeStates(doc)
	for _, path := range doc.Paths {
		others(path)
		nullable(registry, path.Post)
		if path.Put != nil && path.Put.OperationID == "put-job" {
			path.Put.RequestBody = bodyOf(definition)
		}
		if path.Post != nil && (path.Post.OperationID == "plan-jobs" || path.Post.OperationID == "apply-jobs") {
			path.Post.RequestBody = bodyOf(setSchema(definition))
			path.Post.RequestBody.Description = "With `Content-Type: application/yaml`, the body is a job file."
		}
	}
	annotate(doc)
}

// describeStates lists the words for states in the parameters of InStates.
func describeStates(doc *huma.OpenAPI) {
	var words []any
	for _, word := range runs.StateWords() {
		words = append(words, word)
	}
	for _, path := range []string{"/runs", "/ledger"} {
		for _, p := range doc.Paths[path].Get.Parameters {
			if p.Name == "state" {
				p.Schema.Items.Enum = words
				p.Schema.Items.PrecomputeMessages()
			}
		}
	}
}

// streams describes the responses of operations that write them directly.
func streams(doc *huma.OpenAPI) {
	text := &huma.MediaType{Schema: &huma.Schema{Type: huma.TypeString}}
	doc.Paths["/events"].Get.Responses["200"] = &huma.Response{
		Description: "A stream of changes.", Content: map[string]*huma.MediaType{"text/event-stream": text},
	}
	doc.Paths["/runs/{run}/logs"].Get.Responses["200"] = &huma.Response{
		Description: "The output of the run, or a stream of it.",
		Content:     map[string]*huma.MediaType{"text/plain": text, "application/jsonl": text, "text/event-stream": text},
	}
}

// others adds the less common success statuses: those of dry runs and of
// updates.
func others(path *huma.PathItem) {
	for _, op := range []*huma.Operation{path.Put, path.Post} {
		if op == nil {
			continue
		}
		switch op.OperationID {
		case "put-job":
			created := *op.Responses["200"]
			created.Description, op.Responses["201"] = "Created", &created
		case "requeue-dead", "discard-dead", "backfill-job", "start-chain":
			op.Responses["200"] = op.Responses["202"]
		}
	}
}

// nullable documents that null counts as absent for the optional fields of a body.
func nullable(registry huma.Registry, op *huma.Operation) {
	if op == nil || op.RequestBody == nil {
		return
	}
	for _, content := range op.RequestBody.Content {
		if body := registry.SchemaFromRef(content.Schema.Ref); body != nil {
			optional(body)
		}
	}
}

// optional makes the fields of a body nullable that it does not require.
func optional(body *huma.Schema) {
	for name, field := range body.Properties {
		if field.Ref == "" && !slices.Contains(body.Required, name) {
			field.Nullable = true
			for _, alternative := range field.AnyOf { // null must also match one of these
				alternative.Nullable = true
			}
		}
	}
}

func bodyOf(s *huma.Schema) *huma.RequestBody {
	return &huma.RequestBody{Required: true, Content: map[string]*huma.MediaType{"application/json": {Schema: s}}}
}

// setSchema returns the schema of setBody.
func setSchema(definition *huma.Schema) *huma.Schema {
	texts := &huma.Schema{Type: huma.TypeArray, Items: &huma.Schema{Type: huma.TypeString, MinLength: new(1)}, MaxItems: new(maxPrune)}
	hours := 0.0
	most := float64(maxHours)
	set := &huma.Schema{
		Type: huma.TypeObject, AdditionalProperties: false, Required: []string{"jobs"},
		Properties: map[string]*huma.Schema{
			"jobs":     {Type: huma.TypeArray, Items: definition, Description: "Definitions, as for PUT."},
			"prune":    describe(texts, "Files or folders. Jobs from them that are missing in the set are deleted."),
			"clusters": describe(texts, "Clusters to create topics for."),
			"hours":    {Type: huma.TypeInteger, Minimum: &hours, Maximum: &most, Description: "Number of hours that a plan covers. Default: 24."},
			"from":     {Type: huma.TypeString, Format: "date-time", Description: "Start of the time that a plan covers. Default: now."},
			"dry_run":  {Type: huma.TypeBoolean, Description: "Only return what would change."},
		},
	}
	optional(set)
	return set
}

func describe(s *huma.Schema, text string) *huma.Schema {
	own := *s
	own.Description = text
	return &own
}

func without(all []string, one string) []string {
	var kept []string
	for _, s := range all {
		if s != one {
			kept = append(kept, s)
		}
	}
	return kept
}

// newRegistry returns the registry of schemas. It describes a run of a job's state as it is written.
func newRegistry(name func(reflect.Type, string) string) huma.Registry {
	type ShardActive jobstate.ActiveRecord
	registry := huma.NewMapRegistry("#/components/schemas/", name)
	registry.RegisterTypeAlias(reflect.TypeFor[jobstate.Active](), reflect.TypeFor[ShardActive]())
	return registry
}
