package jobschema

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"reflect"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// URL identifies the schema. Nothing fetches it.
const URL = "https://raw.githubusercontent.com/belfry-cron/belfry/main/docs/schema/job-file.json"

// schema is a JSON Schema of draft 7, the latest that all editors support.
type schema map[string]any

// File returns the schema of job files as JSON. That of one job is at #/definitions/job and
// contains no references.
func File() []byte {
	jobs, defaults := schema{}, schema{}
	for _, f := range jobfile.FileFields() {
		if strings.Contains(f.Name, ".") { // a part of a group
			continue
		}
		jobs[f.Name] = field(&f)
		if !f.PerJob {
			defaults[f.Name] = schema{"$ref": "#/definitions/job/properties/" + f.Name}
		}
	}
	blackout := group(new(job.Blackout))
	blackout["properties"].(schema)["clusters"] = list(text()).about("The clusters that it applies to. Default: all.")
	days := text().about("A date, or a range such as 2026-12-24..2027-01-01.")
	rule := object(schema{
		"rrule":  text().about("A rule as in RFC 5545, such as FREQ=WEEKLY;BYDAY=MO."),
		"from":   text().about("The first day of the rule."),
		"except": oneOrList(days).about("Days that the rule leaves out."),
		"ical":   text().about("An iCalendar file, relative to this file."),
		"final":  schema{"type": "boolean"}.about("The calendar is meant to end, so no warning says that it runs out."),
	})
	file := extensible(object(schema{
		"$schema":   text(),
		"clusters":  list(text()).about("The groups of workers. Default: " + strings.Join(job.DefaultClusters(), ", ") + "."),
		"calendars": mapping(list(anyOf(days, rule))).about("Named sets of days for only_on and except_on."),
		"blackouts": list(blackout).about("Periods in which no job is due."),
		"locks":     mapping(number("integer", &job.Field{Min: 1, Max: job.MaxPermits})).about("The locks that jobs can take, each with its number of permits."),
		"defaults":  extensible(object(defaults)).about("Fields for all jobs of this file."),
		"jobs":      list(schema{"$ref": "#/definitions/job"}).about("The jobs."),
	}))
	file["$schema"], file["$id"], file["title"] = "http://json-schema.org/draft-07/schema#", URL, "Belfry job file"
	file["definitions"] = schema{"job": extensible(object(jobs, "name"))}
	out, _ := json.Marshal(file, json.Deterministic(true), jsontext.WithIndent("  ")) // maps of plain values cannot fail
	return append(out, '\n')
}

// field returns the schema of a field with its help.
func field(f *job.Field) schema {
	help := f.Help
	if unset := f.DefaultText(); unset != "" {
		help += " Default: " + unset + "."
	}
	return value(f).about(strings.ReplaceAll(help, "`", ""))
}

// value returns the forms that job's reader accepts for a field.
func value(f *job.Field) schema {
	switch f.Value.(type) {
	case *bool:
		return schema{"type": "boolean"}
	case *int:
		return number("integer", f)
	case *[]int:
		return oneOrList(schema{"type": "integer", "minimum": 0, "maximum": job.MaxExitCode})
	case *float64:
		if f.Name == "cpu" {
			return anyOf(number("number", f), schema{"type": "string", "pattern": "^[0-9.]+m$"})
		}
		return number("number", f)
	case *time.Duration:
		return anyOf(schema{"type": "string", "examples": []string{"90s", "1h30m", "7d"}}, schema{"const": 0})
	case *job.Size:
		return schema{"type": []string{"string", "integer"}, "examples": []string{"512Mi", "2Gi"}}
	case *map[string]string:
		if f.Name == "env" {
			return mapping(anyOf(text(), secret()))
		}
		return mapping(text())
	case *job.Params:
		return mapping(group(f.Parts()))
	case *[]job.Calendar:
		return oneOrList(text())
	case *[]job.Need:
		return oneOrList(anyOf(text(), group(f.Parts())))
	case *[]job.Blackout:
		return list(group(f.Parts()))
	}
	one := text()
	switch {
	case f.Parts() != nil:
		one = group(f.Parts())
	case f.Words() != nil:
		one = schema{"type": "string", "enum": f.Words()}
	case f.Secret:
		one = secret()
	case f.Name == "schedule":
		one = oneOrList(one)
	case f.Name == "body", f.Name == "value": // with placeholders
		one = anyOf(one, schema{"type": []string{"object", "array"}})
	case f.Name == "working_dir": // ~ is null in YAML
		one = schema{"type": []string{"string", "null"}}
	}
	if f.Elem().Kind() == reflect.Slice {
		return oneOrList(one)
	}
	return one
}

// group returns the schema of a mapping with the fields of g.
func group(g job.Group) schema {
	properties := schema{}
	var required []string
	for f := range g.Fields {
		if f.RecordOnly {
			continue
		}
		properties[f.Name] = field(&f)
		if f.Required && f.Default == nil {
			required = append(required, f.Name)
		}
	}
	if _, call := g.(*job.HTTP); call { // unlike those of messages, its headers may be secrets
		properties["headers"].(schema)["additionalProperties"] = anyOf(text(), secret())
	}
	return object(properties, required...)
}

func object(properties schema, required ...string) schema {
	s := schema{"type": "object", "properties": properties, "additionalProperties": false}
	if required != nil {
		s["required"] = required
	}
	return s
}

// extensible allows the keys that only hold anchors.
func extensible(s schema) schema {
	s["patternProperties"] = schema{"^x-": true}
	return s
}

func number(kind string, f *job.Field) schema {
	s := schema{"type": kind, "minimum": 0}
	if f.Max > 0 {
		s["maximum"] = f.Max
	}
	return s
}

// text is any scalar, because Belfry reads 3 and true as they are written.
func text() schema { return schema{"type": []string{"string", "number", "boolean"}} }

func secret() schema {
	return object(schema{"secret": text().about("The name of a secret that the workers have.")}, "secret")
}

func list(item schema) schema     { return schema{"type": "array", "items": item} }
func mapping(value schema) schema { return schema{"type": "object", "additionalProperties": value} }
func anyOf(all ...schema) schema  { return schema{"anyOf": all} }
func oneOrList(s schema) schema   { return anyOf(s, list(s)) }

// about sets the text that editors show.
func (s schema) about(description string) schema {
	s["description"] = description
	return s
}
