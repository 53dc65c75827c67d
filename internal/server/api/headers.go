package api

import (
	"net/http"
	"slices"
	"strconv"

	"github.com/danielgtaylor/huma/v2"
)

// checkHeaders sees to it that no change ignores a protecting header in silence.
func checkHeaders(op *huma.Operation, w http.ResponseWriter, r *http.Request) error {
	ignored := func(name string) bool {
		declared := slices.ContainsFunc(op.Parameters, func(p *huma.Param) bool { return p.In == "header" && p.Name == name })
		return r.Method != http.MethodGet && r.Method != http.MethodHead && !declared && r.Header.Get(name) != ""
	}
	for _, name := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since"} {
		// Only a PUT creates what its path names, so all others obey this one.
		mustExist := name == "If-Match" && r.Header.Get(name) == "*" && r.Method != http.MethodPut
		if ignored(name) && !mustExist {
			return field("header."+name, "is a condition that this operation cannot check, so nothing was done", "")
		}
	}
	if ignored("Idempotency-Key") { // many clients send one with every request, so it is no error
		w.Header().Set("Warning", warningHeader("this operation takes no Idempotency-Key; a repetition is carried out again"))
	}
	return nil
}

// warningHeader returns the value of a Warning header.
func warningHeader(text string) string { return "299 - " + strconv.Quote(text) }
