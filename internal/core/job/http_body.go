package job

import (
	"errors"
	"regexp/syntax"
)

// maxBodyPattern bounds require_body and forbid_body, in bytes.
const maxBodyPattern = 500

// ChecksBody reports whether the response body can fail an attempt.
func (h *HTTP) ChecksBody() bool {
	return h.RequireBody+h.ForbidBody != ""
}

// bodyPattern checks require_body or forbid_body.
func (c *Checker) bodyPattern(field, pattern string, method Method) {
	if pattern == "" || len(pattern) > maxBodyPattern { // the declaration reports the length
		return
	}
	if method == "HEAD" {
		c.fail(field, "the response to HEAD has no body", "use method: GET")
		return
	}
	_, err := syntax.Parse(pattern, syntax.Perl)
	if invalid, ok := errors.AsType[*syntax.Error](err); ok {
		c.fail(field, "is not a regular expression: "+string(invalid.Code),
			`the syntax is RE2; to match a character such as ( or [, put \ before it`)
	}
}
