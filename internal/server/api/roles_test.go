package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// needs returns the role that each operation requires. The test fails for
// operations that are not listed, so that somebody decides who can use them.
func needs() map[string]access.Role {
	return map[string]access.Role{
		"list-jobs": access.Viewer, "get-job": access.Viewer, "list-definitions": access.Viewer, "next-due": access.Viewer,
		"explain-job": access.Viewer, "plan-jobs": access.Viewer, "load": access.Viewer,
		"list-runs": access.Viewer, "get-run": access.Viewer, "get-logs": access.Viewer,
		"list-dead": access.Viewer, "list-members": access.Viewer, "list-shards": access.Viewer, "list-topics": access.Viewer,
		"get-progress": access.Viewer, "list-unreadable": access.Viewer, "get-me": access.Viewer,
		"overview": access.Viewer, "get-status": access.Viewer, "stats": access.Viewer, "get-report": access.Viewer, "calendar": access.Viewer,
		"list-audit": access.Viewer, "list-notices": access.Viewer, "list-targets": access.Viewer, "follow-events": access.Viewer,
		"list-states": access.Viewer, "list-ledger": access.Viewer, "list-backfills": access.Viewer,

		"pause-job": access.Operator, "resume-job": access.Operator, "run-job": access.Operator, "cancel-backlog": access.Operator,
		"skip-job": access.Operator, "unskip-job": access.Operator, "mute-job": access.Operator, "unmute-job": access.Operator,
		"hold-job": access.Operator, "release-job": access.Operator, "hold-jobs": access.Operator, "release-jobs": access.Operator,
		"accept-clock": access.Operator, "drain-worker": access.Operator, "undrain-worker": access.Operator,
		"backfill-job": access.Operator, "steer-backfill": access.Operator,
		"start-chain": access.Operator, "change-chain": access.Operator, "get-chain": access.Viewer,
		"cancel-run": access.Operator, "requeue-run": access.Operator, "replay-run": access.Operator, "discard-run": access.Operator,
		"delete-logs":        access.Operator,
		"mark-run-succeeded": access.Operator, "explain-run": access.Viewer,
		"test-target":  access.Operator,
		"requeue-dead": access.Operator, "discard-dead": access.Operator,

		"set-timer": access.Operator, "cancel-timer": access.Operator, "change-timers": access.Operator,
		"get-timer": access.Viewer, "list-timers": access.Viewer,

		"put-job": access.Editor, "delete-job": access.Editor, "apply-jobs": access.Editor,

		"list-tokens": access.Admin, "create-token": access.Admin, "rotate-token": access.Admin, "revoke-token": access.Admin,
	}
}

// bodies returns valid bodies for operations that need one. Otherwise these
// would be refused because of their format before the role is checked.
func bodies() map[string]string {
	return map[string]string{
		"backfill-job": `{"from":"2026-11-01T00:00:00Z","to":"2026-11-02T00:00:00Z","dry_run":true}`,
		"mute-job":     `{"until":"2026-12-01T00:00:00Z"}`,
		"hold-job":     `{"name":"deploy"}`,
		"release-job":  `{"name":"deploy"}`,
		"hold-jobs":    `{"name":"deploy","jobs":["absent"]}`,
		"release-jobs": `{"name":"deploy","jobs":["absent"]}`,
		"start-chain":  `{"kind":"repair","jobs":["absent"]}`,
		"requeue-dead": `{"job":"absent","dry_run":true}`,
		"discard-dead": `{"job":"absent","dry_run":true}`,
		"create-token": `{"name":"t","role":"viewer"}`,
		"put-job":      `{"name":"absent","cluster":"cluster-a","command":["true"]}`,
		"plan-jobs":    `{"jobs":[]}`,
		"apply-jobs":   `{"jobs":[],"dry_run":true}`,
	}
}

// TestEachRoleOnEachRoute checks that each operation refuses all roles below
// the required one and accepts the others.
func TestEachRoleOnEachRoute(t *testing.T) {
	w := newWorld(t)
	var doc struct {
		Paths map[string]map[string]map[string]any `json:"paths"`
	}
	document, err := w.api.Document()
	require.NoError(t, err)
	require.NoError(t, json.Unmarshal(document, &doc))
	wanted, seen := needs(), map[string]bool{}
	fill := strings.NewReplacer("{job}", "absent", "{worker}", "absent", "{key}", "k", "{run}", "00000000", "{token}", "absent", "{target}", "absent", "{backfill}", "b", "{chain}", "backfill", "{step}", "pause")
	for path, methods := range doc.Paths {
		for method, op := range methods {
			id, _ := op["operationId"].(string)
			require.Contains(t, wanted, id, "%s %s: which role does it need?", method, path)
			require.Equal(t, string(wanted[id]), op["x-belfry-role"], id)
			seen[id] = true
			at := "/api/v1" + fill.Replace(path)
			switch id {
			case "explain-job":
				at += "?from=2026-11-01T00:00:00Z&to=2026-11-02T00:00:00Z"
			case "list-ledger":
				at += "?since=2026-11-01T00:00:00Z"
			}
			for _, job := range []string{"absent", "other"} {
				shop := access.Principal{Name: "shop", Role: access.Timers, Scope: access.Scope{Timers: []string{job}}}
				got := w.ask(shop, strings.ToUpper(method), at, bodies()[id])
				require.Equal(t, job == "absent" && strings.Contains(id, "timer"), got.status != http.StatusForbidden, "%s with the timers of %s", id, job)
			}
			for _, role := range append([]access.Role{""}, access.Roles()...) {
				got := w.ask(as(role), strings.ToUpper(method), at, bodies()[id])
				if role.Includes(wanted[id]) {
					require.NotContains(t, []int{http.StatusForbidden, http.StatusUnauthorized, http.StatusMethodNotAllowed}, got.status, "%s as %q: %s", id, role, got.body)
				} else {
					w.problem(got, http.StatusForbidden)
				}
			}
		}
	}
	for id := range wanted {
		require.True(t, seen[id], "%s is no operation any more", id)
	}
}
