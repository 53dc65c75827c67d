package hook

import (
	"bytes"
	"crypto/sha256"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// headerPrefix begins a source that names a header. Other sources are JSON pointers.
const headerPrefix = "header."

// delivery is what a sender has posted.
type delivery struct {
	header http.Header
	body   []byte
	// payload is the body, or its field of that name if isForm.
	payload jsontext.Value
	isForm  bool
	// checked says that the payload is known to be JSON.
	checked bool
}

// newDelivery finds the payload of a body. By default, GitHub sends it as a field of a form.
func newDelivery(header http.Header, body []byte) *delivery {
	in := &delivery{header: header, body: body, payload: textfile.Decode(body)}
	if kind := in.payload.Kind(); kind == '{' || kind == '[' {
		return in
	}
	form, _ := url.ParseQuery(string(in.payload)) // it keeps the fields that are sound
	if form.Has("payload") {
		in.payload, in.isForm = jsontext.Value(form.Get("payload")), true
	}
	return in
}

// lenient lets the fields that a hook does not use have repeated names and broken Unicode, such as half an emoji.
func lenient() jsontext.Options {
	return json.JoinOptions(jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
}

// text returns the value of a source. It is not found if it is missing or null. A number stays as it is written.
func (in *delivery) text(source string) (text string, found bool, err error) {
	if name, ok := strings.CutPrefix(source, headerPrefix); ok {
		return in.header.Get(name), len(in.header.Values(name)) > 0, nil
	}
	if !in.checked && !in.payload.IsValid(lenient()) {
		return "", false, errors.New("the body is not JSON")
	}
	in.checked = true
	value := in.payload
	for token := range jsontext.Pointer(source).Tokens() {
		if value, err = child(value, token); err != nil || value == nil {
			return "", false, err
		}
	}
	if value.Kind() == '"' && !value.IsValid() {
		return "", false, fmt.Errorf("%s is not valid Unicode", source)
	}
	texts, err := topic.TimerParams(map[string]jsontext.Value{source: value})
	if err != nil {
		return "", false, fmt.Errorf("%s is an object or an array; point to a value within it", source)
	}
	text, found = texts[source]
	return text, found, nil
}

// child returns a member of an object or an item of an array, or nil. It copies nothing, because bodies can be large.
func child(of jsontext.Value, token string) (found jsontext.Value, err error) {
	if of.Kind() != '{' && of.Kind() != '[' {
		return nil, nil
	}
	d := jsontext.NewDecoder(bytes.NewBuffer(of), lenient())
	if _, err := d.ReadToken(); err != nil {
		return nil, err
	}
	index, errIndex := strconv.Atoi(token)
	isObject := of.Kind() == '{'
	for i := 0; d.PeekKind() != '}' && d.PeekKind() != ']'; i++ {
		wanted := errIndex == nil && i == index
		if isObject {
			name, err := d.ReadToken()
			if err != nil {
				return nil, err
			}
			wanted = name.String() == token
		}
		value, err := d.ReadValue()
		switch {
		case err != nil:
			return nil, err
		case wanted && found != nil:
			return nil, fmt.Errorf("the body has the field %q twice", token)
		case wanted:
			end := int(d.InputOffset())
			found = of[end-len(value) : end]
		}
	}
	return found, nil
}

// whyIgnored returns why a delivery starts nothing, or "".
func (d *definition) whyIgnored(in *delivery) (string, error) {
	if d.Scheme == gitHub && in.header.Get("X-Github-Event") == "ping" {
		return "the delivery is a ping", nil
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
	return r, nil
}
