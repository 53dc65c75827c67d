package api

import (
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"net/http"
	"os"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

const (
	// maxBody is the maximum size of a body or of one job in a set, in bytes, and maxValues the
	// number of its values. The largest job has some 25,000, most of them dates of calendars.
	maxBody   = 1 << 20
	maxValues = 50_000
	// maxSet and maxSetValues are the same for a set of jobs.
	maxSet       = 64 << 20
	maxSetValues = 8_000_000

	// bodyWait and setWait are how long a client may take to send them.
	bodyWait = 10 * time.Second
	setWait  = 2 * time.Minute

	// setSlots is how many sets of more than maxBody are handled at a time.
	setSlots = 4
)

func bodyLimits() routes.JSONLimits {
	return routes.JSONLimits{Bytes: maxBody, ItemBytes: maxBody, Items: maxValues, Values: maxValues}
}

func setLimits() routes.JSONLimits {
	return routes.JSONLimits{Bytes: maxSet, ItemBytes: maxBody, Items: jobfile.MaxJobs, Values: maxSetValues}
}

// readBody reads the body of a request within the limits, and replaces it by a copy in memory.
func readBody(w http.ResponseWriter, r *http.Request, set bool) error {
	if r.ContentLength == 0 {
		return nil
	}
	limits, wait := bodyLimits(), bodyWait
	if set {
		limits, wait = setLimits(), setWait
	}
	rc := http.NewResponseController(w)
	_ = rc.SetReadDeadline(time.Now().Add(wait)) // some writers, such as those of tests, have no deadlines
	read := routes.ReadJSON
	if set && isJobFile(r) {
		read = readJobFile
	}
	chunks, err := read(r.Body, limits)
	if exceeded, ok := errors.AsType[*routes.JSONLimitError](err); ok {
		return exceeds("the body", exceeded)
	}
	switch {
	case errors.As(err, new(huma.StatusError)):
		return err
	case errors.Is(err, os.ErrDeadlineExceeded):
		return huma.NewError(http.StatusRequestTimeout, "the body did not arrive within "+wait.String())
	case err != nil:
		return huma.Error400BadRequest("the body cannot be read: " + err.Error())
	}
	_ = rc.SetReadDeadline(time.Time{}) // or it would cancel the request while Kafka replaces a broker
	if set {                            // a client that does not read the response must not keep its slot
		_ = rc.SetWriteDeadline(time.Now().Add(2 * setWait))
	}
	r.Body = io.NopCloser(&chunks)
	return nil
}

// exceeds returns the problem document for a text beyond a limit.
func exceeds(what string, e *routes.JSONLimitError) error {
	if e.TooLarge {
		return huma.NewError(http.StatusRequestEntityTooLarge, what+" "+e.Error())
	}
	return huma.Error422UnprocessableEntity(what+" "+e.Error(), &huma.ErrorDetail{Message: e.Error(), Location: "body"})
}

// holdSetSlot waits until the server has memory for the set of jobs in a request. All sets of a
// principal use the same slot, so that it cannot take those of all others.
func (s *server) holdSetSlot(r *http.Request) (release func(), err error) {
	if r.ContentLength >= 0 && r.ContentLength <= maxBody && !isJobFile(r) { // aliases make a short file large
		return func() {}, nil
	}
	slot := s.sets[crc32.ChecksumIEEE([]byte(access.Of(r.Context()).Name))%setSlots]
	select {
	case slot <- struct{}{}:
		return func() { <-slot }, nil
	case <-r.Context().Done():
		return nil, r.Context().Err()
	}
}

// maxDetails limits the invalid fields in a problem document, and maxQuoted those with their value.
const maxDetails, maxQuoted = 1000, 10

// shortenProblem is a huma.Transformer. For each unknown field, huma quotes the whole object,
// so a body with thousands of them would get a response of gigabytes.
func shortenProblem(_ huma.Context, _ string, v any) (any, error) {
	if p, ok := v.(*huma.ErrorModel); ok && len(p.Errors) > maxQuoted {
		if len(p.Errors) > maxDetails {
			p.Detail += fmt.Sprintf(" (only the first %d of %d errors are listed)", maxDetails, len(p.Errors))
			p.Errors = p.Errors[:maxDetails]
		}
		for _, e := range p.Errors[maxQuoted:] {
			e.Value = nil
		}
	}
	return v, nil
}
