package httpcall

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/secret"
)

const (
	// maxKept is how much of a body becomes output, in bytes.
	maxKept = 64 << 10
	// maxDrained is how much more is read and discarded. Many services stop working when
	// their client hangs up.
	maxDrained = 16 << 20
	// maxQuoted is how much of a body the summary of a failure quotes.
	maxQuoted = 300
	// readBytes is the size of the buffer that a call holds while it waits for its body.
	readBytes = 4 << 10
)

// gatewayTimeout reports whether a proxy has given up waiting for the service, which may
// still be working.
func gatewayTimeout(code int) bool {
	const ofCloudflare = 524
	return code == http.StatusGatewayTimeout || code == ofCloudflare
}

func statusOf(code int) string { return "HTTP " + strconv.Itoa(code) }

// isPlain reports whether the body of an answer is not compressed.
func isPlain(answer *http.Response) bool {
	encoding := answer.Header.Get("Content-Encoding")
	return encoding == "" || encoding == "identity"
}

// outcomeOf decides by the status and Retry-After.
func outcomeOf(answer *http.Response, now time.Time) (run.Outcome, result) {
	code, wait := answer.StatusCode, answer.Header.Get("Retry-After")
	o := run.Outcome{State: run.StateFailed, Status: statusOf(code)}
	if code/100 == 2 {
		o.State = run.StateSucceeded
		return o, resultSucceeded
	}
	o.RetryAfter = egress.RetryAfter(wait, answer.Header.Get("Date"), now, run.MaxRetryAfter)
	switch {
	case gatewayTimeout(code):
		o.State, o.Reason = run.StateLost, run.ReasonUnknownOutcome
		return o, resultUnknown
	case wait != "", code/100 == 5, code == http.StatusRequestTimeout, code == http.StatusTooEarly, code == http.StatusTooManyRequests:
		return o, resultRetryable
	}
	o.Permanent = true
	return o, resultPermanent
}

// output writes the status and the body of an answer to stdout, and notes about the call
// to stderr. It masks secrets itself, because only it knows where a body was cut.
type output struct {
	secrets map[string]string
	out     executor.Output

	// quoted is the beginning of the masked body.
	quoted []byte
	// midLine says that the last line of the body has no end.
	midLine bool
}

func newOutput(secrets map[string]string, out executor.Output) *output {
	all := map[string]string{}
	maps.Copy(all, secrets)
	for key, value := range secrets {
		// A service that refuses "Bearer TOKEN" often quotes only the token.
		if _, credentials, ok := strings.Cut(value, " "); ok {
			all[key+" credentials"] = credentials
		}
	}
	return &output{secrets: all, out: out}
}

// addSecrets adds values that are not the job's own secrets, such as an OAuth token.
func (o *output) addSecrets(values ...string) {
	for _, value := range values {
		o.secrets["(added) "+value] = value
	}
}

// text masks the secrets in a text that is no part of the output.
func (o *output) text(text string) string {
	if text == "" {
		return ""
	}
	return secret.NewMask(o.secrets, o.out).Text(text)
}

// note writes a line to stderr. The last one is the cause that lists and notices show.
func (o *output) note(text string) {
	mask := secret.NewMask(o.secrets, o.out)
	mask.Output(executor.Stderr, []byte(text+"\n"))
	mask.Close()
}

// answer writes an answer, and reads it to its end or to the bounds.
func (o *output) answer(ctx context.Context, answer *http.Response) {
	o.out(executor.Stdout, []byte(statusLine(answer)+"\n"))
	var err error
	plain := isPlain(answer)
	if plain {
		err = o.body(answer.Body)
	} else {
		// Nothing is decompressed, so nothing can expand. Secrets in it could not be masked.
		o.note("the body is left out, because it is encoded with " + answer.Header.Get("Content-Encoding"))
	}
	var drained int64
	if err == nil {
		drained, err = io.CopyN(io.Discard, answer.Body, maxDrained)
	}
	switch {
	case err == nil:
		o.note("the body is truncated: the connection was closed after " + strconv.Itoa(maxDrained>>20) + " MiB")
	case !errors.Is(err, io.EOF):
		o.note("the body is incomplete: " + cmp.Or(context.Cause(ctx), err).Error())
	case plain && drained > 0:
		o.note(fmt.Sprintf("%d bytes of the body are left out", drained))
	}
}

func statusLine(answer *http.Response) string {
	return strings.TrimSpace(fmt.Sprintf("HTTP %d %s", answer.StatusCode, http.StatusText(answer.StatusCode)))
}

// cause writes the last line for an answer that has failed the attempt.
func (o *output) cause(answer *http.Response) {
	quoted := strings.Join(strings.Fields(o.quotedText(answer)), " ")
	location := answer.Header.Get("Location")
	if i := strings.IndexAny(location, "?#"); i >= 0 { // the rest may hold tokens, also the service's own
		location = location[:i+1] + "…"
	}
	switch {
	case gatewayTimeout(answer.StatusCode):
		o.note(statusLine(answer) + ": a gateway timed out, but the service may still be processing the request")
	case answer.StatusCode/100 == 3 && location != "":
		o.note("redirects are not followed; if this is the right address, make it the url: " + location)
	case quoted != "": // the last line of JSON or HTML says nothing
		o.note(quoted)
	}
}

// quotedText returns the beginning of the body in UTF-8. In another charset, the mask may have missed a secret.
func (o *output) quotedText(answer *http.Response) string {
	validAsItIs := strings.ToValidUTF8(string(o.quoted), "")
	isUTF8 := len(o.quoted)-len(validAsItIs) < utf8.UTFMax && len(o.quoted) == maxQuoted || utf8.Valid(o.quoted) // it may be cut in a character
	text, err := decoded(o.quoted, answer.Header.Get("Content-Type"))
	if err != nil || isUTF8 && !strings.Contains(validAsItIs, "\x00") {
		return validAsItIs
	}
	var masked []byte
	mask := secret.NewMask(o.secrets, func(_ string, p []byte) { masked = append(masked, p...) })
	mask.Output(executor.Stdout, text)
	if len(o.quoted) < maxQuoted {
		mask.Close()
	}
	return string(masked)
}

// body writes the first maxKept bytes of a body. It returns io.EOF if that was all.
func (o *output) body(body io.Reader) (err error) {
	mask := secret.NewMask(o.secrets, o.masked)
	buffer := make([]byte, readBytes)
	for left := maxKept; left > 0 && err == nil; {
		var n int
		n, err = body.Read(buffer[:min(left, len(buffer))])
		mask.Output(executor.Stdout, buffer[:n])
		left -= n
	}
	// If the body was cut, what the mask holds back may be the first half of a secret.
	if errors.Is(err, io.EOF) {
		mask.Close()
	}
	if o.midLine {
		o.out(executor.Stdout, []byte("\n"))
	}
	return err
}

// masked takes the next part of the body from the mask. p is not empty.
func (o *output) masked(stream string, p []byte) {
	o.quoted = append(o.quoted, p[:min(len(p), maxQuoted-len(o.quoted))]...)
	o.midLine = p[len(p)-1] != '\n'
	o.out(stream, p)
}
