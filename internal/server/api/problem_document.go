package api

import (
	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// problemError is the body of an error (RFC 9457). It has the fields of huma.ErrorModel, and those that programs read.
type problemError struct {
	Title  string              `json:"title,omitempty"`
	Status int                 `json:"status"`
	Code   routes.Code         `json:"code"`
	Detail string              `json:"detail,omitempty"`
	Job    string              `json:"job,omitempty"`
	Reason string              `json:"reason,omitempty"`
	Errors []*huma.ErrorDetail `json:"errors,omitempty"`
}

// newProblem returns the document of an error that has a code of its own.
func newProblem(status int, code routes.Code, detail string) *problemError {
	p := documentOf(huma.NewError(status, detail))
	p.Code = code
	return p
}

// documentOf returns the document of an error. One that was made with huma gets the code of its status.
func documentOf(e huma.StatusError) *problemError {
	if p, ok := e.(*problemError); ok {
		return p
	}
	p := &problemError{Status: e.GetStatus(), Code: routes.CodeOfStatus(e.GetStatus()), Detail: e.Error()}
	if model, ok := e.(*huma.ErrorModel); ok {
		p.Title, p.Errors = model.Title, model.Errors
	}
	return p
}

// Error implements error.
func (p *problemError) Error() string { return p.Detail }

// GetStatus implements huma.StatusError.
func (p *problemError) GetStatus() int { return p.Status }

// ContentType implements huma.ContentTypeFilter.
func (p *problemError) ContentType(string) string { return "application/problem+json" }

// addCode is a huma.Transformer that gives every error a code, also those of huma's own validation.
func addCode(_ huma.Context, _ string, body any) (any, error) {
	if e, ok := body.(huma.StatusError); ok {
		return documentOf(e), nil
	}
	return body, nil
}

// describeProblem adds the fields of problemError to the schema that huma has made of its own type.
func describeProblem(schema *huma.Schema) {
	for name, about := range map[string]string{
		"code":   "The kind of error, for programs, such as no_job or invalid. Later releases may add codes.",
		"job":    "With the code no_job, the name of the job.",
		"reason": "With the codes cannot_repeat and run_skipped, the cause in words.",
	} {
		schema.Properties[name] = &huma.Schema{Type: huma.TypeString, Description: about}
	}
}
