package routes

import "net/http"

// Code names the kind of error in a problem document, so that programs need not read its text. Released codes
// never change.
type Code string

// The codes of errors that have a cause of their own. docs/reference/api.md explains them.
const (
	CodeNoJob          Code = "no_job"
	CodeNoRun          Code = "no_run"
	CodeNoChain        Code = "no_chain"
	CodeNoTimer        Code = "no_timer"
	CodeNoToken        Code = "no_token"
	CodeNoWorker       Code = "no_worker"
	CodeAmbiguousRun   Code = "ambiguous_run"
	CodeUnknownRoute   Code = "unknown_route"
	CodeUnescapedSlash Code = "unescaped_slash"
	CodeCannotRepeat   Code = "cannot_repeat"
	CodeRunSkipped     Code = "run_skipped"
	CodeLetterClosed   Code = "dead_letter_closed"
	CodeJobChanged     Code = "job_changed"
	CodeResultUnknown  Code = "result_unknown"
	CodeBusy           Code = "busy"
	CodeMoved          Code = "moved"
)

// CodeOfStatus returns the code of an error about which there is no more to say than its HTTP status.
func CodeOfStatus(status int) Code {
	switch status {
	case http.StatusUnauthorized:
		return "unauthorized"
	case http.StatusForbidden:
		return "forbidden"
	case http.StatusNotFound:
		return "not_found"
	case http.StatusConflict:
		return "conflict"
	case http.StatusPreconditionFailed:
		return "precondition_failed"
	case http.StatusRequestEntityTooLarge:
		return "too_large"
	case http.StatusTooManyRequests:
		return "too_many_requests"
	case http.StatusServiceUnavailable, StatusInterrupted:
		return "unavailable"
	}
	if status >= http.StatusInternalServerError {
		return "internal"
	}
	return "invalid"
}

// StatusInterrupted answers a request that was interrupted, as by the shutdown of the server. The number is that of nginx.
const StatusInterrupted = 499
