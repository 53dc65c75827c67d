package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"
)

const (
	firstPoll = 50 * time.Millisecond
	lastPoll  = 2 * time.Second
	// unknownFor is how long WaitRun waits for a run that the server does not know. It outlasts the failover of a scheduler.
	unknownFor = time.Minute
)

// ErrRunFailed means that a run has ended without a success.
var ErrRunFailed = errors.New("belfry: the run has not succeeded")

// Result is a run that has ended.
type Result struct {
	Run

	Attempts int `json:"attempts"`
	// ExitCode is that of the last attempt. It is nil if no command has exited.
	ExitCode *int `json:"exit_code"`
	// Why says how the last attempt has ended, unless it has succeeded.
	Why string `json:"why"`
	// Outputs are the values that the last attempt has written to $BELFRY_OUTPUT.
	Outputs map[string]string `json:"-"`
}

// Err returns nil if the run has succeeded, and otherwise an error that wraps ErrRunFailed.
func (r Result) Err() error {
	if r.State == "succeeded" {
		return nil
	}
	return fmt.Errorf("%w: %s is %s: %s", ErrRunFailed, r.Job, r.State, cmp.Or(r.Why, r.Reason))
}

// runDetail is the server's answer about a run.
type runDetail struct {
	Row    Result `json:"row"`
	Ledger struct {
		// EndedAt is zero while a retry may follow, although the row then has the state of the failed attempt.
		EndedAt  time.Time `json:"ended_at"`
		Attempts []struct {
			Outcome struct {
				Outputs map[string]string `json:"outputs"`
			} `json:"outcome"`
		} `json:"attempts"`
	} `json:"ledger"`
}

func (d *runDetail) result() Result {
	r := d.Row
	if n := len(d.Ledger.Attempts); n > 0 {
		r.Outputs = d.Ledger.Attempts[n-1].Outcome.Outputs
	}
	return r
}

// WaitRun waits until a run and its retries have ended, or ctx has. A failed run is no error of WaitRun: see Result.Err.
// If the server does not learn of the run within a minute, the error has the status 404. Once the server has
// answered, WaitRun outlasts outages of any length, unless RetryFor is negative.
func (c *Client) WaitRun(ctx context.Context, id string) (Result, error) {
	reached, unknownSince := false, time.Now()
	for pause := firstPoll; ; pause = min(2*pause, lastPoll) {
		var detail runDetail
		asked := time.Now()
		err := c.do(ctx, "/runs/"+url.PathEscape(id), "", nil, &detail)
		waitsOut := reached && c.RetryFor >= 0 && isOutage(err)
		switch {
		case err == nil, waitsOut:
			unknownSince = time.Now()
		case !isNotFound(err), asked.Sub(unknownSince) >= unknownFor:
			return Result{}, err
		default:
			unknownSince = unknownSince.Add(time.Since(asked)) // the time of retries during a restart does not count
		}
		reached = true
		if !detail.Ledger.EndedAt.IsZero() {
			return detail.result(), nil
		}
		select {
		case <-ctx.Done():
			return Result{}, fmt.Errorf("belfry: waiting for run %s: %w", id, ctx.Err())
		case <-time.After(pause):
		}
	}
}

func isNotFound(err error) bool {
	var refusal *Error
	return errors.As(err, &refusal) && refusal.Status == http.StatusNotFound
}

// isOutage reports whether an error can end by itself. Some proxies answer 404 while a server is down.
func isOutage(err error) bool {
	var refusal *Error
	if !errors.As(err, &refusal) {
		return err != nil
	}
	const statusClientGone = 499 // a server answers so while it shuts down
	noRoute := refusal.Status == http.StatusNotFound && strings.HasPrefix(refusal.Detail, byProxy)
	return noRoute || refusal.Status >= statusClientGone || slices.Contains([]int{http.StatusRequestTimeout, http.StatusTooManyRequests}, refusal.Status)
}
