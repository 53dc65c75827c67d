package topic

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"math"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// Version is the record version that this release writes. It reads versions 0
// (records without a cluster and a version field) to Version. Jobs and runs have versions of
// their own (job.Job.RecordVersion).
const Version = 1

// newestJobVersion is the newest version that a job or a run can have.
const newestJobVersion = job.Version11

// DefaultCluster is the cluster of version 0 records, which do not name one.
const DefaultCluster = "cluster-a"

// ErrVersion is wrapped by errors about records of a later version.
var ErrVersion = errors.New("unknown record version")

// Job is a record in the jobs topic. A tombstone deletes the job.
type Job struct {
	V int `json:"v"`
	// AppliedAt and AppliedBy say when and by whom the job was written.
	AppliedAt time.Time `json:"applied_at,omitzero"`
	AppliedBy string    `json:"applied_by,omitempty" bound:"maxWho"`
	Job       job.Job   `json:"job"`
	// WindowStated means that the job's author chose what looks like a legacy window (job.Job.HasLegacyWindow).
	WindowStated bool `json:"window_stated,omitzero"`

	Unknown map[string]any `json:",embed"`
}

// EncodeJob returns the value of a record in the jobs topic.
func EncodeJob(j Job) ([]byte, error) {
	j.V, j.AppliedBy = j.Job.RecordVersion(), cut(j.AppliedBy, maxWho)
	if j.Job.Signature == "" { // a signature is over the fields as they stand in the record
		j.Job = j.Job.WithoutDefaults() // readers fill them in, faster than they would decode them
	}
	return encode(j)
}

// DecodeJob reads a record in the jobs topic and fills in defaults. A version 0
// job without a cluster belongs to DefaultCluster.
func DecodeJob(value []byte) (*Job, error) { return DecodeJobWith(nil, value) }

// DecodeJobWith is like DecodeJob, but faster if many records are read with the same table.
func DecodeJobWith(table *job.FieldTable, value []byte) (*Job, error) {
	j := &Job{}
	if err := decodeUpTo(newestJobVersion, value, j, &j.V); err != nil {
		return nil, err
	}
	if j.Job.Cluster == "" {
		j.Job.Cluster = DefaultCluster
	}
	if j.Job.Name == "" {
		return nil, errors.New("job without a name")
	}
	b := bounds{table: table}
	b.checkTopicJob(j)
	if err := within(&b, value, j); err != nil {
		return nil, err
	}
	j.Job.SetDefaults(table)
	return j, nil
}

// EncodeRun returns the value of a record in a runs or retries topic.
func EncodeRun(r run.Run) ([]byte, error) {
	r.V = r.RecordVersion()
	fitRun(&r)
	return encode(&r)
}

// DecodeRun reads a record from a runs or retries topic of the cluster. Version
// 0 runs get this cluster.
func DecodeRun(value []byte, cluster string) (run.Run, error) {
	var r run.Run
	if err := decodeUpTo(newestJobVersion, value, &r, &r.V); err != nil {
		return run.Run{}, err
	}
	if r.Cluster == "" {
		r.Cluster = cluster
	}
	// A run of another kind is for its executor to judge, or goes back if the worker has none.
	if r.ID == "" || r.Job == "" || r.Kind() == job.KindExec && r.Empty() || r.Attempt < 1 {
		return run.Run{}, errors.New("run without an ID, a job, a command or an attempt")
	}
	if job.Kind(r.Isolation).IsCall() { // the executor would get an action without its settings
		return run.Run{}, fmt.Errorf("run with the unknown isolation %s", r.Isolation)
	}
	var b bounds
	b.checkRunRun(&r)
	if err := within(&b, value, &r); err != nil {
		return run.Run{}, err
	}
	return r, nil
}

// EncodeEvent returns the value of a record in the events topic.
func EncodeEvent(e run.Event) ([]byte, error) {
	e.V = Version
	fitEvent(&e)
	return encode(&e)
}

// DecodeEvent reads a record in the events topic.
func DecodeEvent(value []byte) (run.Event, error) {
	var e run.Event
	if err := DecodeEventInto(&e, value); err != nil {
		return run.Event{}, err
	}
	return e, nil
}

// DecodeEventInto is like DecodeEvent for callers that keep many events, which are large. e must be zero.
func DecodeEventInto(e *run.Event, value []byte) error {
	if err := decode(value, e, &e.V); err != nil {
		return err
	}
	if e.Type == "" || e.Job == "" {
		return errors.New("event without a type or a job")
	}
	var b bounds
	b.checkRunEvent(e)
	return within(&b, value, e)
}

// The versions of requests with fields that a release must know before it acts on them.
const (
	envVersion          = 2  // a run with an environment of its own
	definitionVersion   = 3  // a definition of job.Version2
	rerunEnvVersion     = 4  // a requeue or a replay with an environment of its own
	paramsVersion       = 5  // parameters, or a definition of job.Version3
	needsVersion        = 6  // what concerns needs, or a definition of job.Version4
	hostsVersion        = 7  // hosts, a timer, or a definition of job.Version5
	exitCodesVersion    = 8  // a definition of job.Version6
	placeholdersVersion = 9  // a definition of job.Version7
	holdsVersion        = 10 // a request that needs job.Version8, or such a definition
	stalledVersion      = 11 // a definition of job.Version9
	namedHoldVersion    = 12 // a hold, or its release
	shellVersion        = 13 // a definition of job.Version11
)

// EncodeRequest returns the value of a record in the commands topic.
func EncodeRequest(r run.Request) ([]byte, error) {
	r.V, r.By = requestVersion(&r), cut(r.By, maxWho)
	r.Note.By = cut(r.Note.By, maxWho)
	return encode(r)
}

// requestVersion returns the lowest version of a record that can hold r.
func requestVersion(r *run.Request) int {
	definition := job.Version1
	if r.Definition != nil {
		definition = r.Definition.RecordVersion()
	}
	switch {
	case definition >= job.Version11:
		return shellVersion
	case r.Hold != "":
		return namedHoldVersion
	case definition == job.Version9:
		return stalledVersion
	case definition == job.Version8, r.NeedsVersion8():
		return holdsVersion
	case definition == job.Version7:
		return placeholdersVersion
	case definition == job.Version6:
		return exitCodesVersion
	case definition == job.Version5, len(r.Hosts) > 0, r.TimerKey != "", r.Timer != nil:
		return hostsVersion
	case definition == job.Version4, r.Type == run.RequestMarkSucceeded, r.Chain != nil, r.IgnoreNeeds:
		return needsVersion
	case definition == job.Version3, len(r.Params) > 0:
		return paramsVersion
	case len(r.Env) > 0 && r.Type != run.RequestRun:
		return rerunEnvVersion
	case definition == job.Version2:
		return definitionVersion
	case len(r.Env) > 0:
		return envVersion
	}
	return Version
}

// DecodeRequest reads a record in the commands topic.
func DecodeRequest(value []byte) (run.Request, error) {
	var r run.Request
	if err := decodeUpTo(shellVersion, value, &r, &r.V); err != nil {
		return run.Request{}, err
	}
	if r.Type == "" || r.Job == "" || r.ID == "" {
		return run.Request{}, errors.New("command without a type, a job or an ID")
	}
	var b bounds
	b.checkRunRequest(&r)
	if err := within(&b, value, &r); err != nil {
		return run.Request{}, err
	}
	return r, nil
}

// EncodeNotice returns the value of a record in the notices topic.
func EncodeNotice(n run.Notice) ([]byte, error) {
	n.V = Version
	fitNotice(&n)
	return encode(n)
}

// DecodeNotice reads a record in the notices topic.
func DecodeNotice(value []byte) (run.Notice, error) {
	var n run.Notice
	if err := decode(value, &n, &n.V); err != nil {
		return run.Notice{}, err
	}
	if n.Type == "" || n.ID == "" || n.Job == "" {
		return run.Notice{}, errors.New("notice without a type, an ID or a job")
	}
	var b bounds
	b.checkRunNotice(&n)
	if err := within(&b, value, &n); err != nil {
		return run.Notice{}, err
	}
	return n, nil
}

// EncodeControl returns the value of a record in the control topic.
func EncodeControl(c run.Control) ([]byte, error) {
	c.V, c.Reason = Version, cut(c.Reason, maxReason)
	return encode(c)
}

// DecodeControl reads a record in the control topic.
func DecodeControl(value []byte) (run.Control, error) {
	var c run.Control
	if err := decode(value, &c, &c.V); err != nil {
		return run.Control{}, err
	}
	var b bounds
	b.checkRunControl(&c)
	if err := within(&b, value, &c); err != nil {
		return run.Control{}, err
	}
	return c, nil
}

// EncodeDeadLetter returns the value of a record in a dead topic.
func EncodeDeadLetter(d run.DeadLetter) ([]byte, error) {
	d.V = Version
	fitDeadLetter(&d)
	return encode(d)
}

// DecodeDeadLetter reads a record in a dead topic.
func DecodeDeadLetter(value []byte) (run.DeadLetter, error) {
	var d run.DeadLetter
	if err := decode(value, &d, &d.V); err != nil {
		return run.DeadLetter{}, err
	}
	var b bounds
	b.checkRunDeadLetter(&d)
	if err := within(&b, value, &d); err != nil {
		return run.DeadLetter{}, err
	}
	return d, nil
}

// EncodeOutput returns the value of a record in an output topic.
func EncodeOutput(o run.Output) ([]byte, error) { o.V = Version; return encode(o) }

// DecodeOutput reads a record in an output topic.
func DecodeOutput(value []byte) (run.Output, error) {
	var o run.Output
	if err := decode(value, &o, &o.V); err != nil {
		return run.Output{}, err
	}
	var b bounds
	b.checkRunOutput(&o)
	if err := within(&b, value, &o); err != nil {
		return run.Output{}, err
	}
	return o, nil
}

// EncodeHeartbeat returns the value of a record in the members topic.
func EncodeHeartbeat(b member.Heartbeat) ([]byte, error) { b.V = Version; return encode(b) }

// DecodeHeartbeat reads a record in the members topic.
func DecodeHeartbeat(value []byte) (member.Heartbeat, error) {
	var m member.Heartbeat
	if err := decode(value, &m, &m.V); err != nil {
		return member.Heartbeat{}, err
	}
	if m.ID == "" || m.Role == "" {
		return member.Heartbeat{}, errors.New("heartbeat without an ID or a role")
	}
	var b bounds
	b.checkMemberHeartbeat(&m)
	if err := within(&b, value, &m); err != nil {
		return member.Heartbeat{}, err
	}
	return m, nil
}

// Marshal encodes v with the options of all records: durations become whole
// milliseconds.
func Marshal(v any) ([]byte, error) { return encode(v) }

// MarshalWrite is like Marshal, but never has the whole text in memory.
func MarshalWrite(w io.Writer, v any) error { return json.MarshalWrite(w, v, writing) }

// UnmarshalRead is like Unmarshal, but never has the whole text in memory.
func UnmarshalRead(r io.Reader, into any) error { return json.UnmarshalRead(r, into, reading) }

// Unmarshal reads what Marshal has written.
func Unmarshal(value []byte, into any) error { return json.Unmarshal(value, into, reading) }

func unmarshalRecord(value []byte, into any) error {
	if err := checkLength(value); err != nil {
		return err
	}
	// The option for durations slows down every field. Their names end in _ms, unless escaped.
	var options []json.Options
	if bytes.Contains(value, []byte(`_ms"`)) || bytes.Contains(value, []byte(`\u`)) {
		options = append(options, reading)
	}
	if err := json.Unmarshal(value, into, options...); err != nil {
		return brief(err)
	}
	return nil
}

// writing and reading are the options for all records. Nothing changes them; they
// are variables because they remember what they learn about types, which makes
// them several times as fast. Text that is not UTF-8, such as an error that names
// a file, is repaired when it is written.
var (
	writing = job.Canonical()
	reading = json.WithUnmarshalers(json.UnmarshalFromFunc(readDuration))
)

func readDuration(dec *jsontext.Decoder, d *time.Duration) error {
	token, err := dec.ReadToken()
	if err != nil {
		return err
	}
	if token.Kind() != '0' {
		return fmt.Errorf("%s is not a number of milliseconds", token)
	}
	ms, err := token.Float()
	if err != nil {
		return err
	}
	if math.Abs(ms) > float64(math.MaxInt64/int64(time.Millisecond)) {
		return fmt.Errorf("%v milliseconds are out of range", ms)
	}
	*d = milliseconds(ms)
	return nil
}

func milliseconds(ms float64) time.Duration { return time.Duration(ms * float64(time.Millisecond)) }

func encode(v any) ([]byte, error) { return json.Marshal(v, writing) }

func decode(value []byte, into any, version *int) error {
	return decodeUpTo(Version, value, into, version)
}

func decodeUpTo(newest int, value []byte, into any, version *int) error {
	if err := unmarshalRecord(value, into); err != nil {
		return err
	}
	return checkVersion(*version, newest)
}

func checkLength(value []byte) error {
	if len(value) > MaxRecord {
		return fmt.Errorf("the record is %d bytes long; the limit is %d", len(value), MaxRecord)
	}
	return nil
}

func checkVersion(version, newest int) error {
	if version < 0 || version > newest {
		return fmt.Errorf("%w %d (this Belfry reads 0 to %d)", ErrVersion, version, newest)
	}
	return nil
}

// brief shortens an error about a record. The error may quote a long field, and
// it ends up in a log line.
func brief(err error) error {
	if text := err.Error(); len(text) > maxDeadReason {
		return errors.New(cut(text, maxDeadReason))
	}
	return err
}
