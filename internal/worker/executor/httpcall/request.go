package httpcall

import (
	"cmp"
	"context"
	"crypto/hmac"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"time"

	"golang.org/x/net/http/httpguts"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/placeholder"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// filled returns the call of a with its placeholders filled in. A retry would get the same error.
func filled(a *executor.Attempt) (job.HTTP, error) {
	call := *a.HTTP
	if !call.Placeholders {
		return call, nil
	}
	values := a.Placeholders()
	encoding, err := placeholder.BodyEncoding(call.Body, job.Header(call.Headers, "Content-Type"))
	if err != nil {
		return call, fmt.Errorf("the body %w", err)
	}
	call.Body = placeholder.Fill(call.Body, values, encoding)
	call.Headers = map[string]string{}
	for name, text := range a.HTTP.Headers {
		call.Headers[name] = placeholder.Fill(text, values, placeholder.Plain)
		if !httpguts.ValidHeaderFieldValue(call.Headers[name]) {
			return call, fmt.Errorf("a value for header %s contains a line break or another control character; send it in the body", name)
		}
	}
	call.URL, err = placeholder.FillURL(call.URL, values)
	return call, err
}

// newRequest returns the request for the filled call of a, signed at now. Its errors quote no secret.
func newRequest(ctx context.Context, a *executor.Attempt, call job.HTTP, now time.Time) (*http.Request, error) {
	method := a.RequestMethod()
	if a.HTTP.Body == "" && method != http.MethodGet && method != http.MethodHead {
		call.Body = a.TimerJSON()
	}
	req, err := http.NewRequestWithContext(ctx, method, call.URL, strings.NewReader(call.Body))
	if err != nil {
		return nil, err
	}
	// net/url sends a query as it is. It encodes a path with such characters anew, which turns %2F into /.
	req.URL.RawPath, req.URL.RawQuery = escape(req.URL.RawPath), escape(req.URL.RawQuery)
	req.Header.Set("User-Agent", "belfry")
	if call.ChecksBody() { // without this header, the service may compress the body
		req.Header.Set("Accept-Encoding", "identity")
	}
	if call.Body != "" {
		req.Header.Set("Content-Type", contentType(cmp.Or(a.HTTP.Body, call.Body))) // no value chooses the type
	}
	for name, value := range call.Headers {
		req.Header.Set(name, value)
	}
	for name := range call.SecretHeaders {
		value := a.SecretValues[name]
		if !httpguts.ValidHeaderFieldValue(value) {
			return nil, fmt.Errorf("the secret of header %s contains a line break or another control character", name)
		}
		req.Header.Set(name, value)
	}
	for name, value := range a.Headers() {
		req.Header.Set(name, value)
	}
	if host, ok := req.Header["Host"]; ok { // net/http ignores the header, and drops an invalid Host
		if req.Host = strings.TrimSpace(host[0]); !job.IsHostHeader(req.Host) {
			return nil, errors.New("the header Host must be a host with an optional port, such as shop.example.org")
		}
	}
	if call.Sign != "" {
		err = sign(req.Header, a.SecretValues[job.SignSecret], a.Identity.RunID, now, call.Body)
	}
	return req, err
}

// Describe returns the request of a as text. It fetches no token and makes no signature.
func Describe(a *executor.Attempt) (string, error) {
	call, err := filled(a)
	if err != nil {
		return "", err
	}
	call.Sign = ""
	req, err := newRequest(context.Background(), a, call, time.Time{})
	if err != nil {
		return "", err
	}
	if a.HTTP.Sign != "" {
		req.Header.Set("Webhook-Signature", "***")
	}
	if call.OAuth != nil {
		req.Header.Set("Authorization", "Bearer ***")
	}
	lines := []string{req.Method + " " + req.URL.Redacted()}
	for _, name := range job.SortedKeys(req.Header) {
		lines = append(lines, name+": "+req.Header.Get(name))
	}
	body, err := io.ReadAll(req.Body)
	if len(body) > 0 {
		lines = append(lines, "", string(body))
	}
	return strings.Join(lines, "\n") + "\n", err
}

// escape percent-encodes the bytes that no URL may contain (RFC 3986). Existing escapes stay.
func escape(text string) string {
	var b strings.Builder
	for _, c := range []byte(text) {
		if c > '~' || strings.IndexByte("\"<>\\^`{|}", c) >= 0 {
			fmt.Fprintf(&b, "%%%02X", c)
		} else {
			b.WriteByte(c)
		}
	}
	return b.String()
}

// contentType returns the type of a body for which the job names none.
func contentType(body string) string {
	if jsontext.Value(body).IsValid() {
		return "application/json"
	}
	return "text/plain; charset=utf-8"
}

// sign sets the headers of the Standard Webhooks specification. secret holds one key, or
// several separated by white space while keys are rotated. Each key gives a signature.
func sign(h http.Header, secret, id string, now time.Time, body string) error {
	errKey := errors.New(`the secret of sign must be whsec_ and a key in base64; make one with: echo "whsec_$(openssl rand -base64 32)"`)
	timestamp := strconv.FormatInt(now.Unix(), 10)
	var signatures []string
	for text := range strings.FieldsSeq(secret) {
		key, err := base64.StdEncoding.DecodeString(strings.TrimPrefix(text, "whsec_"))
		if err != nil || len(key) == 0 {
			return errKey
		}
		mac := hmac.New(sha256.New, key)
		mac.Write([]byte(id + "." + timestamp + "." + body))
		signatures = append(signatures, "v1,"+base64.StdEncoding.EncodeToString(mac.Sum(nil)))
	}
	if len(signatures) == 0 {
		return errKey
	}
	h.Set("Webhook-Id", id)
	h.Set("Webhook-Timestamp", timestamp)
	h.Set("Webhook-Signature", strings.Join(signatures, " "))
	return nil
}
