package client

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"time"
	"unicode/utf8"
)

// The errors of requests about timers.
var (
	ErrTooLate  = errors.New("belfry: the timer has already fired")
	ErrNotFound = errors.New("belfry: there is no such timer")
	ErrFull     = errors.New("belfry: there is no room for another timer")
	// ErrUnconfirmed means that the request is stored and will be applied, but that no scheduler has
	// told its result yet. Repeating the request asks again.
	ErrUnconfirmed = errors.New("belfry: the request is stored, but its result is not known yet")
)

// TimerRequest sets or cancels a timer. Make one with Set or Cancel.
type TimerRequest struct {
	Type   string            `json:"type"`
	Key    string            `json:"key"`
	At     time.Time         `json:"at,omitzero"`
	Params map[string]string `json:"params,omitempty"`
	// ID is optional. A request has no effect if a recent one for its key had the same.
	ID string `json:"id,omitempty"`
}

// Set returns a request that sets the timer of a key, or replaces it. params may be nil.
func Set(key string, at time.Time, params map[string]string) TimerRequest {
	return TimerRequest{Type: "set", Key: key, At: at.UTC(), Params: params}
}

// Cancel returns a request that cancels the timer of a key.
func Cancel(key string) TimerRequest { return TimerRequest{Type: "cancel", Key: key} }

// check refuses a key that JSON would turn into another one.
func (r TimerRequest) check() error {
	if !utf8.ValidString(r.Key) {
		return fmt.Errorf("belfry: the key %q is not UTF-8", r.Key)
	}
	return nil
}

// Record returns r as the value of a record for the topic belfry.timers, which any Kafka client can write in
// the application's own transaction.
func (r TimerRequest) Record(job string) ([]byte, error) {
	value, err := marshal(struct {
		Job string `json:"job"`
		TimerRequest
	}{job, r})
	return value, cmp.Or(r.check(), err)
}

// TimerResult says what a request has done.
type TimerResult struct {
	Key string `json:"key"`
	// Result is set, replaced, cancelled or repeated, unless Err returns an error.
	Result string `json:"result"`
	Why    string `json:"why"`
	// Run is the ID of the run of a timer that has fired.
	Run string `json:"run"`
}

// Err returns nil if the request has done what it asked for.
func (r TimerResult) Err() error {
	switch r.Result {
	case "set", "replaced", "cancelled", "repeated":
		return nil
	case "too_late":
		return ErrTooLate
	case "not_found":
		return ErrNotFound
	case "accepted":
		return ErrUnconfirmed
	case "full":
		return fmt.Errorf("%w: %s", ErrFull, r.Why)
	}
	return fmt.Errorf("belfry: %s: %s", r.Result, r.Why)
}

// ChangeTimers sends up to 1,000 requests, and returns a result for each. If one is invalid, none is applied.
func (c *Client) ChangeTimers(ctx context.Context, job string, requests ...TimerRequest) ([]TimerResult, error) {
	requests = slices.Clone(requests)
	for i, r := range requests {
		if err := r.check(); err != nil {
			return nil, err
		}
		requests[i].ID = cmp.Or(r.ID, rand.Text()) // so that a retry undoes no later request
	}
	var answer struct {
		Results []TimerResult `json:"results"`
	}
	err := c.do(ctx, jobPath(job)+"/timers", "", map[string]any{"requests": requests}, &answer)
	if err == nil && len(answer.Results) != len(requests) {
		err = fmt.Errorf("belfry: the server has answered %d of %d requests", len(answer.Results), len(requests))
	}
	return answer.Results, err
}

func (c *Client) changeTimer(ctx context.Context, job string, r TimerRequest) error {
	results, err := c.ChangeTimers(ctx, job, r)
	if err != nil {
		return err
	}
	return results[0].Err()
}

// SetTimer makes the job run once at a time. It replaces a pending timer of the same key. params may be nil.
func (c *Client) SetTimer(ctx context.Context, job, key string, at time.Time, params map[string]string) error {
	return c.changeTimer(ctx, job, Set(key, at, params))
}

// CancelTimer returns nil if the timer will not fire, and ErrTooLate if it has.
func (c *Client) CancelTimer(ctx context.Context, job, key string) error {
	return c.changeTimer(ctx, job, Cancel(key))
}

// Timer is what a job knows of a key.
type Timer struct {
	Key string `json:"key"`
	// State is pending, fired or cancelled.
	State  string            `json:"state"`
	At     time.Time         `json:"at"`
	Params map[string]string `json:"params"`
	Run    string            `json:"run"`
}

// Timer returns a timer, or ErrNotFound.
func (c *Client) Timer(ctx context.Context, job, key string) (Timer, error) {
	var answer struct {
		Timers []Timer `json:"timers"`
	}
	if err := c.do(ctx, jobPath(job)+"/timers?key="+url.QueryEscape(key), "", nil, &answer); err != nil || len(answer.Timers) == 0 {
		return Timer{}, cmp.Or(err, ErrNotFound)
	}
	return answer.Timers[0], nil
}
