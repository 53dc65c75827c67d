package signature

import (
	"crypto/ed25519"
	"crypto/sha256"
	"encoding/base64"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Signature is a decoded signature.
type Signature struct {
	Key   ed25519.PublicKey
	Until time.Time

	value, rest []byte
}

// Sign returns j's signature by key, which counts until the given instant. It fails
// if j cannot be encoded.
func Sign(j *job.Job, key ed25519.PrivateKey, until time.Time) (string, error) {
	copied, rest, err := hashes(j)
	if err != nil {
		return "", err
	}
	s := Signature{Key: key.Public().(ed25519.PublicKey), Until: until.UTC().Truncate(time.Second)}
	s.value = ed25519.Sign(key, s.message(copied, rest))
	return s.String(), nil
}

// Of returns the signature of j, and an error if j has none that is for what j now
// says. It does not compare Until with the present time.
func Of(j *job.Job) (Signature, error) {
	s, err := Parse(j.Signature)
	if err != nil {
		return s, err
	}
	copied, rest, err := hashes(j)
	if err != nil {
		return s, err
	}
	return s, s.check(copied, rest)
}

// ForRuns returns the signature that the runs of j carry. It is empty if j is not
// signed.
func ForRuns(j *job.Job) string {
	if j.Signature == "" {
		return ""
	}
	_, rest, err := hashes(j)
	if err != nil {
		return j.Signature // which no worker accepts
	}
	return j.Signature + separator + encode(rest)
}

// ofRun is like Of for a run.
func ofRun(r *run.Run) (Signature, error) {
	s, err := Parse(r.Signature)
	if err != nil {
		return s, err
	}
	copied, err := hashOfCopies(r)
	if err != nil {
		return s, err
	}
	return s, s.check(copied, s.rest)
}

var (
	errNone  = errors.New("the job is not signed")
	errForm  = errors.New("the job's signature cannot be read")
	errOther = errors.New("the job's signature is for another definition")
)

// message returns what is signed.
func (s *Signature) message(copied, rest []byte) []byte {
	return fmt.Appendf(nil, "belfry job\n%s\n%x\n%x\n", s.Until.Format(time.RFC3339), copied, rest)
}

func (s *Signature) check(copied, rest []byte) error {
	if !ed25519.Verify(s.Key, s.message(copied, rest), s.value) {
		return errOther
	}
	return nil
}

const separator = "."

// String returns s as the job's field contains it.
func (s *Signature) String() string {
	return strings.Join([]string{encode(s.Key), s.Until.Format(time.RFC3339), encode(s.value)}, separator)
}

func encode(b []byte) string { return base64.RawURLEncoding.EncodeToString(b) }

// Parse reads the signature of a job or a run, and does not verify it.
func Parse(text string) (s Signature, err error) {
	if text == "" {
		return s, errNone
	}
	parts := strings.Split(text, separator)
	if len(parts) != 3 && len(parts) != 4 {
		return s, errForm
	}
	until, err := time.Parse(time.RFC3339, parts[1])
	if err != nil {
		return s, errForm
	}
	s.Until = until.UTC()
	for _, part := range []struct {
		text string
		into *[]byte
		size int
	}{{parts[0], (*[]byte)(&s.Key), ed25519.PublicKeySize}, {parts[2], &s.value, ed25519.SignatureSize}} {
		if *part.into, err = base64.RawURLEncoding.DecodeString(part.text); err != nil || len(*part.into) != part.size {
			return s, errForm
		}
	}
	if len(parts) == 4 {
		if s.rest, err = base64.RawURLEncoding.DecodeString(parts[3]); err != nil {
			return s, errForm
		}
	}
	return s, nil
}

// hashes returns the hash of the fields of j that runs copy, and that of the rest.
func hashes(j *job.Job) (copied, rest []byte, err error) {
	complete := j.WithDefaults()
	complete.ClearFinal()
	all, err := fieldsOf(&complete)
	if err != nil {
		return nil, nil, err
	}
	all["job"] = all["name"] // as runs call it
	delete(all, "name")
	others, inRuns := map[string]jsontext.Value{}, namesOf(reflect.TypeFor[run.Run]())
	for name, value := range all {
		if !inRuns[name] {
			others[name] = value
			delete(all, name)
		}
	}
	return both(all, others)
}

// hashOfCopies returns the hash of the fields of r that were copied from its job.
func hashOfCopies(r *run.Run) ([]byte, error) {
	all, err := fieldsOf(r)
	if err != nil {
		return nil, err
	}
	inJobs := namesOf(reflect.TypeFor[job.Job]())
	inJobs["job"] = true
	for name := range all {
		if !inJobs[name] {
			delete(all, name)
		}
	}
	return hash(all)
}

func both(copied, rest map[string]jsontext.Value) ([]byte, []byte, error) {
	first, err := hash(copied)
	if err != nil {
		return nil, nil, err
	}
	second, err := hash(rest)
	return first, second, err
}

func hash(fields map[string]jsontext.Value) ([]byte, error) {
	text, err := json.Marshal(fields, job.Canonical())
	if err != nil {
		return nil, fmt.Errorf("encoding a definition: %w", err)
	}
	sum := sha256.Sum256(text)
	return sum[:], nil
}

// fieldsOf returns the fields of a job's or a run's record, except the signature.
func fieldsOf(record any) (map[string]jsontext.Value, error) {
	text, err := json.Marshal(record, job.Canonical())
	if err != nil {
		return nil, fmt.Errorf("encoding a definition: %w", err)
	}
	var fields map[string]jsontext.Value
	if err := json.Unmarshal(text, &fields); err != nil {
		return nil, fmt.Errorf("encoding a definition: %w", err)
	}
	delete(fields, "signature")
	return fields, nil
}

// namesOf returns the names that the fields of a struct have in records.
func namesOf(t reflect.Type) map[string]bool {
	names := map[string]bool{}
	for _, f := range reflect.VisibleFields(t) {
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		names[name] = true
	}
	return names
}
