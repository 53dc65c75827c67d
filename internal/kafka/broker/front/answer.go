package front

import (
	"encoding/binary"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// answerSize returns the size of the header of the answer to h: the length, the
// correlation ID and no tags.
func (h header) answerSize() int {
	if h.flexible && kmsg.Key(h.key) != kmsg.ApiVersions {
		return 9
	}
	return 8
}

// answer returns the frame that answers h with resp.
func (h header) answer(resp kmsg.Response) []byte {
	p := make([]byte, h.answerSize())
	binary.BigEndian.PutUint32(p[4:], uint32(h.correlation))
	p = resp.AppendTo(p)
	binary.BigEndian.PutUint32(p, uint32(len(p)-4))
	return p
}

// amend returns kfake's answer p to a request before authentication, with what Kafka would
// also say. Other clients than franz-go and Java's do not log in without that.
func (h header) amend(p []byte, mechanism string) []byte {
	resp := kmsg.ResponseForKey(h.key)
	resp.SetVersion(h.version)
	if resp.ReadFrom(p[min(len(p), h.answerSize()):]) != nil {
		return p
	}
	switch resp := resp.(type) {
	case *kmsg.SASLHandshakeResponse:
		resp.SupportedMechanisms = []string{mechanism}
	case *kmsg.ApiVersionsResponse:
		if resp.ErrorCode != 0 { // such an answer has version 0
			return p
		}
		for i, k := range resp.ApiKeys {
			if kmsg.Key(k.ApiKey) == kmsg.SASLHandshake { // librdkafka looks for version 0, and then uses 1
				resp.ApiKeys[i].MinVersion = 0
			}
		}
	default:
		return p
	}
	return h.answer(resp)
}
