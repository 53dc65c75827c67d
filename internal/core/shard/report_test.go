package shard_test

import "github.com/belfry-cron/belfry/internal/core/run"

// outcome returns the outcome of a scenario's `finish`, from its arguments state=, took=,
// because= (the outcome's reason), retry-after=, printed= (in bytes) and permanent.
func (p *player) outcome() *run.Outcome {
	o := &run.Outcome{
		State: run.State(p.arg("state", "succeeded")), Reason: p.arg("because", ""),
		Permanent: p.d.HasArg("permanent"), RetryAfter: duration(p.t, p.arg("retry-after", "0s")),
		OutputBytes: int64(p.number("printed")),
	}
	if took := duration(p.t, p.arg("took", "0s")); took > 0 {
		o.StartedAt, o.EndedAt = p.now.Add(-took), p.now
	}
	return o
}
