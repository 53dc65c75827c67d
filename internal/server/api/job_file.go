package api

import (
	"errors"
	"io"
	"mime"
	"net"
	"net/http"
	"slices"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// isJobFile reports whether the body of a request is YAML.
func isJobFile(r *http.Request) bool {
	kind, _, _ := mime.ParseMediaType(r.Header.Get("Content-Type")) // an invalid type is not YAML
	return slices.Contains([]string{"application/yaml", "application/x-yaml", "text/yaml"}, kind)
}

// readJobFile is routes.ReadJSON for a job file, which may be as long as one job of a set. The
// parser has its own limits.
func readJobFile(r io.Reader, l routes.JSONLimits) (net.Buffers, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(l.ItemBytes)+1))
	if len(data) > l.ItemBytes {
		return nil, huma.NewError(http.StatusRequestEntityTooLarge, "the job file is longer than 1 MiB; send it with belfry apply --server")
	}
	return net.Buffers{data}, err
}

// setOfFile reads a job file as a set. Its jobs have no source, so no prune removes them.
func setOfFile(body io.Reader) (setBody, error) {
	data, err := io.ReadAll(body) // readBody has left it in memory
	if err != nil {
		return setBody{}, err
	}
	parsed, err := jobfile.Parse([]jobfile.File{{Name: "body.yaml", Data: data}})
	if problems, ok := errors.AsType[job.Problems](err); ok {
		var details []error
		for _, p := range problems {
			details = append(details, &huma.ErrorDetail{Message: p.String(), Location: "body"})
		}
		return setBody{}, huma.Error422UnprocessableEntity("the job file is not valid", details...)
	}
	b := setBody{Jobs: parsed.Jobs, file: parsed, emptyLimits: map[string][]string{}}
	for i := range b.Jobs {
		j := &b.Jobs[i]
		j.Source = ""
		for _, d := range parsed.Doubts(j) {
			if d.Cause == jobfile.EmptyLimit {
				b.emptyLimits[j.Name] = append(b.emptyLimits[j.Name], d.Field)
			}
		}
	}
	return b, err
}
