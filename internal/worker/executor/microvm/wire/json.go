package wire

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"
)

// Marshal returns the payload for a Command or an End. Durations are nanoseconds.
func Marshal(v any) ([]byte, error) {
	durations := json.MarshalToFunc(func(e *jsontext.Encoder, d time.Duration) error { return json.MarshalEncode(e, int64(d)) })
	return json.Marshal(v, json.WithMarshalers(durations), jsontext.AllowInvalidUTF8(true))
}

// Unmarshal decodes such a payload.
func Unmarshal(payload []byte, v any) error {
	durations := json.UnmarshalFromFunc(func(dec *jsontext.Decoder, d *time.Duration) error { return json.UnmarshalDecode(dec, (*int64)(d)) })
	return json.Unmarshal(payload, v, json.WithUnmarshalers(durations))
}
