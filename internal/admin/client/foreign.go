package client

import (
	"encoding/json/jsontext"
	"net"
	"net/http"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/routes"
)

// isFromBelfry reports whether a successful response has the shape that Belfry gives it on a route. A gateway's mock or
// catch-all route may answer 200 with {}. That decodes without an error, and a deployment would go on although nothing was done.
//
// It goes by the status or the body, because proxies add and remove header fields.
func isFromBelfry(route routes.Route, status int, body net.Buffers) bool {
	switch route { //nolint:exhaustive // all others answer with an object
	case routes.DeleteJob, routes.RevokeToken:
		return status == http.StatusNoContent
	case routes.DrainWorker, routes.UndrainWorker:
		return status == http.StatusAccepted && newDecoder(body).PeekKind() == 0
	case routes.ListBackfills:
		return newDecoder(body).PeekKind() == '['
	}
	return hasField(body, requiredField(route))
}

// requiredField returns a field that every response of a route has. It returns "" for a route that the client does not use.
func requiredField(route routes.Route) string {
	switch route { //nolint:exhaustive // the client does not use all routes
	case routes.PauseJob, routes.ResumeJob, routes.HoldJob, routes.ReleaseJob, routes.SkipJob, routes.UnskipJob, routes.MuteJob, routes.UnmuteJob,
		routes.RunJob, routes.CancelBacklog, routes.ChangeBackfill,
		routes.CancelRun, routes.RequeueRun, routes.ReplayRun, routes.DiscardRun, routes.MarkRunSucceeded:
		return "request" // of a receipt
	}
	return map[routes.Route]string{
		routes.AcceptClock:  "jobs",
		routes.ApplyJobs:    "changes",
		routes.BackfillJob:  "due_times",
		routes.ChangeChain:  "chain",
		routes.ChangeTimers: "results",
		routes.CreateToken:  "token",
		routes.DeleteLogs:   "remains",
		routes.DiscardDead:  "asked",
		routes.ExplainJob:   "verdicts",
		routes.GetChain:     "chain",
		routes.GetJob:       "definition",
		routes.GetReport:    "period",
		routes.GetRun:       "ledger",
		routes.GetStatus:    "sentence",
		routes.HoldJobs:     "receipts",
		routes.ListAudit:    "entries",
		routes.ListDead:     "letters",
		routes.ListJobs:     "jobs",
		routes.ListLedger:   "runs",
		routes.ListMembers:  "members",
		routes.ListNotices:  "entries",
		routes.ListStates:   "jobs",
		routes.ListTimers:   "timers",
		routes.ListTokens:   "tokens",
		routes.ListTopics:   "topics",
		routes.PlanJobs:     "differs",
		routes.PutJob:       "created",
		routes.ReleaseJobs:  "receipts",
		routes.RequeueDead:  "asked",
		routes.RotateToken:  "token",
		routes.StartChain:   "parts",
	}[route]
}

// hasField reports whether a body is a JSON object with the named field, or with any field if the name is empty.
// It reads no further than that name, because a list of all jobs can have hundreds of megabytes.
func hasField(body net.Buffers, name string) bool {
	d := newDecoder(body)
	start, err := d.ReadToken()
	if err != nil || start.Kind() != '{' {
		return false
	}
	for d.PeekKind() == '"' {
		field, err := d.ReadToken()
		if err != nil {
			return false
		}
		if name == "" || field.String() == name {
			return true
		}
		if err := d.SkipValue(); err != nil {
			return false
		}
	}
	return false
}

// newDecoder returns a decoder that leaves body as it is. Reading a net.Buffers would empty it.
func newDecoder(body net.Buffers) *jsontext.Decoder {
	unread := slices.Clone(body)
	return jsontext.NewDecoder(&unread, jsontext.AllowInvalidUTF8(true))
}
