package client

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

const (
	// maxLine is the maximum length of a line in a stream, which contains a
	// chunk of output in base64. maxLineValues is the number of its values.
	maxLine       = 1 << 20
	maxLineValues = 50_000
	// unknownTries is how often in a row a run may be unknown although it is expected. Its scheduler may not have
	// read the request yet, or the server may have lost its history. The server waits 10 s for the run each time.
	unknownTries = 60
	// maxSilence is how long a stream may send nothing. A server sends a heartbeat every 15 s, but a proxy or
	// a NAT gateway can stop forwarding without closing the connection.
	maxSilence = 50 * time.Second
)

// Output downloads the output that a run has written so far, and calls each for every chunk. Attempt 0 means all attempts.
func (c Reader) Output(ctx context.Context, ref runs.Ref, attempt int, each func(run.Output) error) error {
	q := given("format", "chunks", "attempt", strconv.Itoa(attempt))
	answer, err := c.client.sendPatiently(ctx, callTo(routes.GetLogs, string(ref.ID)).withQuery(q))
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }() // everything needed has been read
	lines := bufio.NewScanner(answer.Body)
	lines.Buffer(nil, maxLine)
	for lines.Scan() {
		var o run.Output
		if err := decodeLine(lines.Bytes(), &o); err != nil {
			return fmt.Errorf("reading the output: %w", err)
		}
		if err := each(o); err != nil {
			return err
		}
	}
	if err := lines.Err(); err != nil {
		return streamError(err)
	}
	return nil
}

// streamError returns the error for a stream of output that cannot be read further. An overlong line is
// final, and anything else counts as an outage, after which Follow reconnects.
func streamError(err error) error {
	if errors.Is(err, bufio.ErrTooLong) { // another try would get the same line
		return fmt.Errorf("the server sent a line of more than %d bytes", maxLine)
	}
	return &UnreachableError{err}
}

// decodeLine decodes the JSON in one line of a stream. It first checks the
// limits, so that a broken server cannot exhaust the memory.
func decodeLine(line []byte, into any) error {
	if err := routes.CheckJSON(line, routes.JSONLimits{Bytes: maxLine, ItemBytes: maxLine, Items: maxLineValues, Values: maxLineValues}); err != nil {
		return fmt.Errorf("a line %w", err)
	}
	return topic.Unmarshal(line, into)
}

// Follow calls each for the output of a run as it arrives, and returns the run when it has ended. After an
// interruption it reconnects and continues where it was, for as long as the run lasts.
func (c Reader) Follow(ctx context.Context, ref runs.Ref, attempt int, each func(run.Output) error) (ledger.Run, error) {
	f := &following{c: c.client, id: ref.ID, attempt: attempt, each: each}
	for interrupted := false; ; interrupted = true {
		err := f.once(ctx)
		p, refused := errors.AsType[*ProblemError](err)
		unknown := refused && p.Status == http.StatusNotFound
		// A ref with its job comes from a receipt or a record, so the run exists or will.
		expected := interrupted || ref.Job != ""
		switch {
		case f.end != nil:
			return *f.end, nil
		case err == nil: // a proxy has ended the response, or the server has stopped
			err = &UnreachableError{io.ErrUnexpectedEOF}
		case unknown && expected && f.unknown < unknownTries:
			f.unknown++
		case !isOutage(err), !c.client.reached.Load():
			return ledger.Run{}, err
		}
		if err := f.down.wait(ctx, err); err != nil {
			return ledger.Run{}, err
		}
	}
}

// following is the state of a call of Follow.
type following struct {
	c       *Client
	id      run.ID
	attempt int
	each    func(run.Output) error

	last string // ID of the last event received
	end  *ledger.Run

	// These count the failures since a stream was last open.
	down    outage
	unknown int
}

// once opens the run's stream of server-sent events after the last event received,
// and reads it until it is interrupted or the run has ended.
func (f *following) once(ctx context.Context) error {
	q := given("follow", "true", "attempt", strconv.Itoa(f.attempt))
	stream, giveUp := context.WithCancelCause(ctx)
	defer giveUp(nil)
	r, err := f.c.request(stream, callTo(routes.GetLogs, string(f.id)).withQuery(q))
	if err != nil {
		return err
	}
	r.Header.Set("Accept", "text/event-stream")
	if f.last != "" {
		r.Header.Set("Last-Event-ID", f.last)
	}
	answer, err := f.c.send(f.c.http, r)
	if err != nil {
		return err
	}
	defer func() { _ = answer.Body.Close() }() // the stream has ended or is no longer needed
	f.down, f.unknown = outage{}, 0
	lines := bufio.NewScanner(watchedStream{answer.Body, giveUp})
	lines.Buffer(nil, maxLine)
	id, kind, data := "", "", ""
	for lines.Scan() {
		name, value, _ := strings.Cut(lines.Text(), ":")
		value = strings.TrimPrefix(value, " ")
		switch name {
		case "id":
			id = value
		case "event":
			kind = value
		case "data":
			data = value
		case "":
			if lines.Text() != "" || kind == "" {
				continue // a heartbeat
			}
			if err := f.take(id, kind, data); err != nil || f.end != nil {
				return err
			}
			id, kind, data = "", "", ""
		}
	}
	if err := lines.Err(); err != nil && ctx.Err() == nil {
		return streamError(err)
	}
	return ctx.Err()
}

// watchedStream calls giveUp if a read takes longer than maxSilence. The time between reads, as in a pager, does not count.
type watchedStream struct {
	body   io.Reader
	giveUp context.CancelCauseFunc
}

// Read reads from the stream, and cancels its request if nothing arrives within maxSilence.
func (s watchedStream) Read(p []byte) (int, error) {
	silence := time.AfterFunc(maxSilence, func() { s.giveUp(fmt.Errorf("it has sent nothing for %s", maxSilence)) })
	defer silence.Stop()
	return s.body.Read(p)
}

// take handles one server-sent event: it passes on a chunk of output, or keeps the ended run.
// It remembers the event's ID, after which the next stream continues.
func (f *following) take(id, kind, data string) error {
	switch kind {
	case "output":
		var o run.Output
		if err := decodeLine([]byte(data), &o); err != nil {
			return fmt.Errorf("reading the output: %w", err)
		}
		if err := f.each(o); err != nil {
			return err
		}
	case "end":
		var end ledger.Run
		if err := decodeLine([]byte(data), &end); err != nil {
			return fmt.Errorf("reading the result of the run: %w", err)
		}
		f.end = &end
	}
	if id != "" {
		f.last = id
	}
	return nil
}
