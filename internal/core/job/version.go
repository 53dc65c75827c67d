package job

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"time"
)

// Version returns a short hash of everything that determines when, where and
// how the job runs. Jobs with equal versions behave alike. The name counts;
// Description, Labels, Source, Signature, notices and Calendar.Final do not. The version is the same in
// every process and in every release that knows the same fields.
func (j Job) Version() string {
	j.Description, j.Labels, j.Source, j.Signature = "", nil, "", ""
	j.Notify, j.ExpectSuccessWithin, j.ExpectedDuration, j.DoneBy, j.PauseAfterFailures = nil, 0, 0, "", 0
	j.ClearFinal()
	sum := j.sum()
	return hex.EncodeToString(sum[:6])
}

// canonical are the options for encoding jobs and runs. Nothing changes them; they
// are a variable because they remember what they learn about types, which makes them
// several times as fast.
var canonical = json.JoinOptions(json.Deterministic(true), jsontext.AllowInvalidUTF8(true),
	json.WithMarshalers(json.MarshalToFunc(func(enc *jsontext.Encoder, d time.Duration) error {
		return enc.WriteToken(jsontext.Int(d.Milliseconds()))
	})))

// Canonical returns the options for encoding jobs and runs. Equal ones have equal text:
// durations are whole milliseconds, and text that is not UTF-8 is repaired.
func Canonical() json.Options { return canonical }

// Digest returns a short hash of the whole definition, including the fields
// that Version ignores. People who edit a job send it to say which version they
// saw.
func (j Job) Digest() string {
	sum := j.sum()
	return hex.EncodeToString(sum[:8])
}

func (j *Job) sum() [sha256.Size]byte {
	encoded, err := json.Marshal(j, canonical)
	if err != nil {
		// Encoding only fails if an Unknown field has the name of a known one,
		// or if a factor is not a number. Such a job differs from all others.
		encoded = []byte(j.Name + "\x00" + err.Error())
	}
	return sha256.Sum256(encoded)
}
