package front

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kbin"
	"github.com/twmb/franz-go/pkg/kmsg"
)

const (
	// minFrame is the size of the shortest header: key, version, correlation ID
	// and the length of the client's name.
	minFrame = 10

	// maxFrame is the default limit of Kafka's own brokers.
	maxFrame = 100 << 20

	// maxWindow limits the header of a request. Before authentication, it
	// limits the whole request.
	maxWindow = 8 << 10
)

// versions is the range of versions of a request that the broker can answer.
// From version flexible on, the header ends with tags.
type versions struct{ Min, Max, flexible int16 }

// requests contains the versions of all requests that the broker can answer, by
// key.
type requests map[int16]versions

// header is the beginning of a frame, after the length.
type header struct {
	key, version int16
	correlation  int32
	flexible     bool
}

// newRequests returns the requests in the broker's own ApiVersions response.
func newRequests(said []kmsg.ApiVersionsResponseApiKey) requests {
	all := requests{}
	for _, k := range said {
		req := kmsg.RequestForKey(k.ApiKey)
		if req == nil {
			continue // the broker does not know it either
		}
		v := versions{Min: k.MinVersion, Max: k.MaxVersion, flexible: k.MaxVersion + 1}
		for at := k.MaxVersion; at >= k.MinVersion; at-- {
			if req.SetVersion(at); req.IsFlexible() {
				v.flexible = at
			}
		}
		all[k.ApiKey] = v
	}
	return all
}

// header parses the header of a frame and returns the rest. The broker would
// panic on an unknown key and loop endlessly on missing tags.
func (r requests) header(frame []byte) (header, kbin.Reader, error) {
	b := kbin.Reader{Src: frame}
	h := header{key: b.Int16(), version: b.Int16(), correlation: b.Int32()}
	known, ok := r[h.key]
	switch {
	case !ok:
		return h, b, fmt.Errorf("request %d is unknown", h.key)
	case h.version < known.Min, h.version > known.Max && h.key != kmsg.ApiVersions.Int16():
		return h, b, fmt.Errorf("%s has version %d, not one of %d to %d", kmsg.NameForKey(h.key), h.version, known.Min, known.Max)
	}
	h.flexible = h.version >= known.flexible
	b.NullableString() // the client's name
	if h.flexible {
		skipTags(&b)
	}
	if !b.Ok() {
		return h, b, fmt.Errorf("the header of %s ends early or is longer than %d bytes", kmsg.NameForKey(h.key), maxWindow)
	}
	return h, b, nil
}

// checkUnauthenticated checks the body of a request that is allowed before authentication.
func (h header) checkUnauthenticated(body kbin.Reader) error {
	switch kmsg.Key(h.key) {
	case kmsg.ApiVersions:
		if h.flexible {
			body.CompactString()
			body.CompactString()
			if h.version >= 5 {
				body.CompactNullableString()
				body.Int32()
			}
		}
	case kmsg.SASLHandshake:
		body.UnsafeString()
	case kmsg.SASLAuthenticate:
		if h.flexible {
			body.CompactBytes()
		} else {
			body.Bytes()
		}
	default:
		return errEarly
	}
	if h.flexible {
		skipTags(&body)
	}
	if !body.Ok() {
		return fmt.Errorf("the body of %s ends early", kmsg.NameForKey(h.key))
	}
	return nil
}

// errEarly means that a request is not allowed before authentication.
var errEarly = errors.New("the request is only allowed after authentication")

// skipTags skips the tags. It fails if there cannot be as many as announced,
// because each tag has at least two bytes.
func skipTags(b *kbin.Reader) {
	n := int(b.Uvarint())
	if n > len(b.Src)/2 {
		b.Src = nil
		b.Int8() // marks the reader as failed
		return
	}
	for range n {
		b.Uvarint()
		b.Span(int(b.Uvarint()))
	}
}
