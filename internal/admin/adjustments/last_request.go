package adjustments

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// adjustment names the pause, the skip, the mute or a hold of a job.
type adjustment struct {
	Job string
	// Begin is the action that begins it, and Hold the name of a hold.
	Begin audit.Action
	Hold  string
}

// adjustmentActions returns pairs of audit actions: the one that begins a pause,
// a skip, a mute or a hold, and the one that ends it.
func adjustmentActions() [][2]audit.Action {
	return [][2]audit.Action{
		{audit.JobPause, audit.JobResume}, {audit.JobSkip, audit.JobUnskip}, {audit.JobMute, audit.JobUnmute}, {audit.JobHold, audit.JobRelease},
	}
}

// lastRequest is what the audit log says about an Adjustment. It is zero if the log has nothing.
type lastRequest struct {
	At time.Time
	// Ends says that the request has ended it. Otherwise Until is when it ends by itself, or zero.
	Ends  bool
	Until time.Time
}

// readLastRequest returns the latest request in the audit log that begins or ends a. Unlike a
// job's state, the log includes requests that still wait for a scheduler.
func readLastRequest(ctx context.Context, t *scan.Topics, a adjustment) (lastRequest, error) {
	all, err := scan.ShareRead(ctx, t.Batch, "adjustments", 1, func(ctx context.Context) (map[adjustment]lastRequest, error) {
		return readLastRequests(ctx, t)
	})
	return all[a], err
}

// readLastRequests reads the whole audit log, and returns the latest request about each pause,
// skip, mute and hold. A command about many jobs shares this one read.
func readLastRequests(ctx context.Context, t *scan.Topics) (map[adjustment]lastRequest, error) {
	latest, actions := map[adjustment]lastRequest{}, adjustmentActions()
	err := t.ReadAll(ctx, t.Names.Audit(), nil, func(record *kgo.Record) error {
		mentioned := func(pair [2]audit.Action) bool { // much faster than decoding
			return bytes.Contains(record.Value, []byte(pair[0])) || bytes.Contains(record.Value, []byte(pair[1]))
		}
		if !slices.ContainsFunc(actions, mentioned) {
			return nil
		}
		r, _ := topic.DecodeAudit(record.Value) // an unreadable one has no action
		i := slices.IndexFunc(actions, func(pair [2]audit.Action) bool { return slices.Contains(pair[:], r.Action) })
		if i < 0 {
			return nil
		}
		var fields struct {
			Hold  string    `json:"hold"`
			Until time.Time `json:"until"`
			Due   time.Time `json:"due"`
		}
		_ = topic.Unmarshal(r.After, &fields) // most have none
		a := adjustment{Job: r.Job, Begin: actions[i][0], Hold: fields.Hold}
		if !r.At.Before(latest[a].At) {
			latest[a] = lastRequest{At: r.At, Ends: r.Action != a.Begin, Until: cmp.Or(fields.Until, fields.Due)}
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the audit log: %w", err)
	}
	return latest, nil
}
