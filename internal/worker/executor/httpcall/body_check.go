package httpcall

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"mime"
	"net/http"
	"regexp"
	"strings"

	"golang.org/x/net/html/charset"
	"golang.org/x/text/encoding/unicode"
	"golang.org/x/text/encoding/unicode/utf32"
	"golang.org/x/text/transform"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// maxSearched is how much of a body require_body and forbid_body search, in bytes.
const maxSearched = 1 << 20

// searchedBody keeps the first maxSearched bytes of a body while it is read.
type searchedBody struct {
	io.ReadCloser
	data []byte
	// truncated means that the body is longer than data.
	truncated bool
	err       error
}

// Read implements io.Reader.
func (b *searchedBody) Read(p []byte) (int, error) {
	n, err := b.ReadCloser.Read(p)
	kept := min(n, maxSearched-len(b.data))
	b.data = append(b.data, p[:kept]...)
	b.truncated = b.truncated || kept < n
	b.err = err
	return n, err
}

// incomplete reports whether the body has ended before all that is searched was read.
func (b *searchedBody) incomplete() bool { return !b.truncated && !errors.Is(b.err, io.EOF) }

// failure returns why the body fails the patterns of call, or "" if it passes. Call it after the body was read.
func (b *searchedBody) failure(call *job.HTTP, answer *http.Response) string {
	if !isPlain(answer) {
		return "the response body cannot be checked, because it is compressed"
	}
	// The part that never came may have had the error that forbid_body is for.
	if b.incomplete() {
		return "the response body cannot be checked, because it is incomplete"
	}
	text, err := decoded(b.data, answer.Header.Get("Content-Type"))
	if err != nil {
		return "the response body cannot be checked: " + err.Error()
	}
	searched := "the response body"
	if b.truncated {
		searched = fmt.Sprintf("the first %d MiB of the response body", maxSearched>>20)
	}
	// The bytes are searched too, because many services declare ISO-8859-1 and send UTF-8.
	// In RE2, $ does not match before a final newline, as it does in grep and PCRE.
	matches := func(pattern *regexp.Regexp) bool {
		line := bytes.TrimRight(text, "\r\n")
		return pattern.Match(text) || len(line) < len(text) && pattern.Match(line) || pattern.Match(b.data)
	}
	forbidden, forbidErr := regexp.Compile(call.ForbidBody)
	required, requireErr := regexp.Compile(call.RequireBody)
	switch err := errors.Join(forbidErr, requireErr); {
	case err != nil: // another program wrote the job's record
		return "the response body cannot be checked: " + err.Error()
	case call.ForbidBody != "" && matches(forbidden):
		return fmt.Sprintf("%s matches forbid_body %#q", searched, call.ForbidBody)
	case !matches(required):
		return fmt.Sprintf("%s does not match require_body %#q", searched, call.RequireBody)
	}
	return ""
}

// decoded returns a body in UTF-8. Its charset is that of a byte order mark, or else the one that its Content-Type
// or its HTML declares. Without any, it is UTF-8 or Windows-1252, as in a browser.
func decoded(body []byte, contentType string) ([]byte, error) {
	text, _, err := transform.Bytes(decoderFor(body, contentType), body)
	return text, err
}

// decoderFor adds UTF-32 to the charsets that browsers know.
func decoderFor(body []byte, contentType string) transform.Transformer {
	_, params, _ := mime.ParseMediaType(contentType) // a malformed type declares no charset
	declared := strings.ToLower(params["charset"])
	switch {
	case declared == "utf-32le", bytes.HasPrefix(body, []byte("\xff\xfe\x00\x00")):
		return utf32.UTF32(utf32.LittleEndian, utf32.UseBOM).NewDecoder()
	case declared == "utf-32", declared == "utf-32be", bytes.HasPrefix(body, []byte("\x00\x00\xfe\xff")):
		return utf32.UTF32(utf32.BigEndian, utf32.UseBOM).NewDecoder()
	}
	encoding, _, _ := charset.DetermineEncoding(body, contentType)
	return unicode.BOMOverride(encoding.NewDecoder())
}
