package api

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// decodeBody decodes a body that huma has validated. That ignores the case of names, so this must
// too, or "Scope" would be valid and then dropped.
func decodeBody(data []byte, v any) error {
	return json.Unmarshal(data, v, json.MatchCaseInsensitiveNames(true), json.RejectUnknownMembers(true))
}

// checkQuery refuses a query of which huma would drop a part.
func checkQuery(op *huma.Operation, r *http.Request) error {
	query, err := url.ParseQuery(r.URL.RawQuery)
	if err != nil {
		return field("query", "must be percent-encoded: "+err.Error(), "")
	}
	for name, values := range query {
		takesOne := slices.ContainsFunc(op.Parameters, func(p *huma.Param) bool { return p.Name == name && p.Schema.Type != huma.TypeArray })
		switch {
		case slices.Contains(values, ""): // an empty value would count as missing
			return field("query."+name, "must not be empty; omit it instead", "")
		case takesOne && len(slices.Compact(values)) > 1:
			return field("query."+name, "can only have one value", "")
		}
	}
	return nil
}

// checkNoFields refuses fields, such as dry_run, in the body of an operation that reads none.
func checkNoFields(r *http.Request) error {
	var fields map[string]jsontext.Value
	if json.UnmarshalRead(r.Body, &fields) == nil && len(fields) > 0 {
		return field("body."+slices.Min(slices.Collect(maps.Keys(fields))), "would have no effect: this operation takes no body", "")
	}
	return nil
}

// checkJobFields refuses unknown fields within the fields of a job, which a record may have.
func checkJobFields(body []byte) error {
	err := json.Unmarshal(body, new(job.Job), json.RejectUnknownMembers(true))
	if unknown, ok := errors.AsType[*json.SemanticError](err); ok && errors.Is(err, json.ErrUnknownName) {
		return field("body"+strings.ReplaceAll(string(unknown.JSONPointer), "/", "."), "is not a field of a job", "")
	}
	return nil
}

// emptyLimit returns the problem of a field that is empty, and so would select everything.
func emptyLimit(where string) error {
	return field(where, "is empty, and would limit nothing; omit it if you mean that", "")
}

// optionalTime returns the value of a field, or zero if it is missing. It refuses Go's zero time,
// which would count as missing, and so pause a job for ever or let a token never expire.
func optionalTime(where string, given *time.Time) (time.Time, error) {
	switch {
	case given == nil:
		return time.Time{}, nil
	case given.IsZero():
		return time.Time{}, zeroTime(where)
	}
	return *given, nil
}

func zeroTime(where string) error {
	return field(where, "is the zero time, 0001-01-01T00:00:00Z. Give a real time, or omit the field", "")
}

// emptyLimitsOf returns the fields that would limit j, but are empty in the JSON that it was decoded from.
func emptyLimitsOf(j *job.Job, body []byte) (empty []string) {
	var given map[string]jsontext.Value
	_ = json.Unmarshal(body, &given) // it was decoded before
	for f := range j.Fields {
		if !jobfile.IsLimit(f.Name) || !f.IsZero() {
			continue
		}
		if value, ok := given[f.Key()]; ok && value.Kind() != 'n' {
			empty = append(empty, f.Key())
		}
	}
	return empty
}

// warnOfEmptyLimits adds such fields to the warning about a job.
func warnOfEmptyLimits(warning string, fields []string) string {
	for _, name := range fields {
		warning += "; " + name + " is empty or zero, so the job runs as it would without it"
	}
	return strings.TrimPrefix(warning, "; ")
}
