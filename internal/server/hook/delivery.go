package hook

import (
	"bytes"
	"crypto/sha256"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// headerPrefix begins a source that names a header. Other sources are JSON pointers.
const headerPrefix = "header."

// delivery is what a sender has posted.
type delivery struct {
	header http.Header
	body   []byte
}

// payload returns the JSON of the body. By default, GitHub sends it as a field of a form.
func (in *delivery) payload() (jsontext.Value, error) {
	value := jsontext.Value(textfile.Decode(in.body))
	if bytes.HasPrefix(value, []byte("payload=")) {
		form, _ := url.ParseQuery(string(value)) // a broken one has no JSON
		value = jsontext.Value(form.Get("payload"))
	}
	if !value.IsValid() {
		return nil, errors.New("the body is not JSON")
	}
	return value, nil
}

// text returns the value of a source. It is not found if it is missing or null. A number stays as it is written.
func (in *delivery) text(source string) (text string, found bool, err error) {
	if name, ok := strings.CutPrefix(source, headerPrefix); ok {
		return in.header.Get(name), len(in.header.Values(name)) > 0, nil
	}
	value, err := in.payload()
	for token := range jsontext.Pointer(source).Tokens() {
		value = child(value, token)
	}
	if err != nil || value == nil {
		return "", false, err
	}
	texts, err := topic.TimerParams(map[string]jsontext.Value{source: value})
	if err != nil {
		return "", false, fmt.Errorf("%s is an object or an array; point to a value within it", source)
	}
	text, found = texts[source]
	return text, found, nil
}

// child returns a member of an object or an item of an array, or nil.
func child(of jsontext.Value, token string) jsontext.Value {
	var members map[string]jsontext.Value
	if json.Unmarshal(of, &members) == nil {
		return members[token]
	}
	var items []jsontext.Value
	if i, err := strconv.Atoi(token); err == nil && json.Unmarshal(of, &items) == nil && i >= 0 && i < len(items) {
		return items[i]
	}
	return nil
}

// whyIgnored returns why a delivery starts nothing, or "".
func (d *definition) whyIgnored(in *delivery) (string, error) {
	if d.Scheme == gitHub && in.header.Get("X-Github-Event") == "ping" {
		return "it is a ping", nil
	}
	for _, source := range slices.Backward(slices.Sorted(maps.Keys(d.Match))) { // headers first: they need no JSON
		if text, found, err := in.text(source); err != nil || !found || text != d.Match[source] {
			return fmt.Sprintf("%s is not %q", source, d.Match[source]), err
		}
	}
	return "", nil
}

// request returns the request for the timer of a delivery to the hook of that name.
func (d *definition) request(name string, in *delivery, now time.Time) (run.TimerRequest, error) {
	key := name + ":" + d.Scheme.deliveryID(in.header)
	if run.CheckTimerKey(key) != nil {
		key = fmt.Sprintf("%s:%x", name, sha256.Sum256([]byte(key)))
	}
	r := run.TimerRequest{Job: d.Job, Type: run.TimerSet, Key: key, ID: key, At: now.UTC(), Params: map[string]string{}}
	for param, source := range d.Params {
		text, found, err := in.text(source)
		if err != nil {
			return r, fmt.Errorf("params.%s: %w", param, err)
		}
		if found {
			r.Params[param] = text
		}
	}
	return r, r.CheckForm()
}
