package auditlog

import (
	"cmp"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Words says in a few words what the author of an audit record did, such as "paused" or
// "drained worker web1". The audit page and `belfry audit` both show that.
func Words(r *audit.Record) string {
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
	case audit.JobPauseAfterFailures:
		return "paused after failed runs"
	case audit.JobResume:
		return "resumed"
	case audit.JobHold:
		return "held"
	case audit.JobRelease:
		return "ended a hold"
	case audit.JobSkip:
		return "skipped the next due time"
	case audit.JobUnskip:
		return "undid a skip"
	case audit.JobMute:
		return "muted"
	case audit.JobUnmute:
		return "unmuted"
	case audit.ClockAccept:
		return "accepted the schedulers' time"
	case audit.TargetTest:
		return "requested a test notice to " + NameIn(r.After)
	case audit.TargetTestFailed:
		return "could not deliver the test notice to " + NameIn(r.After)
	case audit.ChangeFailed:
		return "could not store the previous change"
	case audit.WorkerDrain:
		return "drained worker " + NameIn(r.After)
	case audit.WorkerUndrain:
		return "undrained worker " + NameIn(r.After)
	case audit.JobRun:
		return "started a run"
	case audit.JobBackfill:
		return "started a backfill"
	case audit.RunCancel:
		return "cancelled"
	case audit.RunRequeue, audit.LetterRequeue:
		return "requeued"
	case audit.RunReplay:
		return "replayed"
	case audit.RunDiscard, audit.LetterDiscard:
		return "discarded"
	case audit.RunMarkSucceeded:
		return "marked as succeeded"
	case audit.RunDeleteOutput:
		return "deleted the output of run"
	case audit.JobRemoveHost:
		return "removed a host"
	case audit.TokenMake:
		if len(r.Before) > 0 {
			return "rotated a token"
		}
		return "created a token"
	case audit.TokenRevoke:
		return "revoked a token"
	case audit.HostAdd:
		if len(r.Before) > 0 {
			return "made a new join file for host " + NameIn(r.After)
		}
		return "added host " + NameIn(r.After)
	case audit.HostRenew:
		return "renewed host " + NameIn(r.After)
	case audit.HostRevokeOld:
		return "revoked the old join file of host " + NameIn(r.After)
	case audit.HostRemove:
		return "removed host " + NameIn(r.Before)
	}
	return string(r.Action)
}

// Subject returns the name of the token or the hosts that an audit record is about,
// if AuditWords does not name them. Otherwise it returns "".
func Subject(r *audit.Record) string {
	if r.Action == audit.TokenMake || r.Action == audit.TokenRevoke {
		return cmp.Or(NameIn(r.After), NameIn(r.Before))
	}
	var removed struct {
		Hosts []string `json:"hosts"`
	}
	if r.Action == audit.JobRemoveHost {
		_ = topic.Unmarshal(r.After, &removed) // an unreadable record names no host
	}
	return strings.Join(removed.Hosts, ", ")
}

// NameIn returns the name of the host, worker, token or target in one side of an audit record, or "" if that cannot be read.
func NameIn(record []byte) string {
	var named struct {
		Name string `json:"name"`
	}
	_ = topic.Unmarshal(record, &named)
	return named.Name
}
