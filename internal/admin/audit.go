package admin

import "github.com/belfry-cron/belfry/internal/core/audit"

// AuditWords says what the author of a record did, for the page and the command.
func AuditWords(r *audit.Record) string {
	switch r.Action {
	case audit.JobPut:
		if len(r.Before) == 0 {
			return "added"
		}
		return "edited"
	case audit.JobDelete:
		return "deleted"
	case audit.JobPause:
		return "paused"
	case audit.JobResume:
		return "resumed"
	case audit.JobRun:
		return "started a run"
	case audit.JobBackfill:
		return "started a backfill"
	case audit.RunCancel:
		return "cancelled"
	case audit.RunRequeue:
		return "requeued"
	case audit.RunReplay:
		return "replayed"
	case audit.RunDiscard:
		return "discarded"
	case audit.RunMarkSucceeded:
		return "marked as succeeded"
	case audit.TokenMake:
		return "created a token"
	case audit.TokenRevoke:
		return "revoked a token"
	}
	return string(r.Action)
}
