package topic

import (
	"bytes"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// Timers holds the requests that set and cancel timers. Every shard reads all of it and takes those of its own
// jobs, so an application needs no particular key or partitioner. It has one partition, which orders them.
func (n Names) Timers() string { return n.Prefix + "timers" }

// TimerState holds the timers, compacted. Its partition p belongs to shard p.
func (n Names) TimerState() string { return n.Prefix + "timer-state" }

// TimerSettings returns the settings of the two topics for timers, which only exist once a job needs them.
func TimerSettings(names Names, shards int32, brokers int) []Setting {
	requests := kept(7 * day)
	requests[TimestampType] = LogAppendTime // or an application's old timestamp would expire its request at once
	state := changelog()
	state["delete.retention.ms"], state["min.cleanable.dirty.ratio"] = ms(time.Hour), "0.3" // keys come and go all the time
	replicas := int16(max(1, min(brokers, 3)))
	return []Setting{
		Setting{Name: names.Timers(), Partitions: 1, Config: requests}.WithReplication(replicas, true),
		Setting{Name: names.TimerState(), Partitions: shards, Config: state}.WithReplication(replicas, true),
	}
}

// maxTimerRequest bounds the record of a request, however its JSON is escaped and indented.
const maxTimerRequest = maxDeadValue

// EncodeTimerRequest returns the value of a record in the timers topic.
func EncodeTimerRequest(r run.TimerRequest) ([]byte, error) { r.V = Version; return encode(&r) }

func withoutBOM(value []byte) []byte { return bytes.TrimPrefix(value, []byte("\xef\xbb\xbf")) }

// TimerJob returns the job that a record in the timers topic names, or "". It reads no further than it must.
func TimerJob(value []byte) string {
	d := jsontext.NewDecoder(bytes.NewBuffer(withoutBOM(value)), jsontext.AllowDuplicateNames(true))
	if open, err := d.ReadToken(); err != nil || open.Kind() != '{' {
		return ""
	}
	for d.PeekKind() == '"' {
		if name, _ := d.ReadToken(); name.String() == "job" {
			job, _ := d.ReadToken() // DecodeTimerRequest reports the errors
			return job.String()
		}
		if d.SkipValue() != nil {
			break
		}
	}
	return ""
}

// DecodeTimerRequest reads a record in the timers topic. People write the programs that write these, so a
// field that it does not know is a mistake, and a parameter may be a number or a boolean.
func DecodeTimerRequest(value []byte) (run.TimerRequest, error) {
	if len(value) > maxTimerRequest {
		return run.TimerRequest{}, fmt.Errorf("the record is %d bytes long, more than %d", len(value), maxTimerRequest)
	}
	var r struct {
		run.TimerRequest
		Params map[string]jsontext.Value `json:"params"`
	}
	if err := json.Unmarshal(withoutBOM(value), &r, json.RejectUnknownMembers(true)); err != nil {
		return run.TimerRequest{}, timerSyntax(err)
	}
	if r.V > Version {
		return run.TimerRequest{}, fmt.Errorf("%w: %d", ErrVersion, r.V)
	}
	request := r.TimerRequest
	var err error
	if request.Params, err = TimerParams(r.Params); err == nil {
		err = request.CheckForm()
	}
	if err != nil {
		return run.TimerRequest{}, err
	}
	return request, nil
}

// TimerParams returns the values of parameters as text. Those that are null count as not given.
func TimerParams(values map[string]jsontext.Value) (params map[string]string, err error) {
	for name, value := range values {
		switch byte(value.Kind()) {
		case 'n':
			continue
		case '{', '[':
			return nil, fmt.Errorf("params.%.63s: must be a string, a number or a boolean", name)
		case '"':
			if value, err = jsontext.AppendUnquote(nil, value); err != nil {
				return nil, fmt.Errorf("params.%.63s: %w", name, err)
			}
		}
		if params == nil {
			params = make(map[string]string, len(values))
		}
		params[name] = string(value)
	}
	return params, nil
}

// timerSyntax words an error of the decoder without the names of Go's types.
func timerSyntax(err error) error {
	wrong, ok := errors.AsType[*json.SemanticError](err)
	switch {
	case !ok:
		return fmt.Errorf("the record is not JSON: %w", err)
	case errors.Is(err, json.ErrUnknownName):
		return fmt.Errorf("%.63s: unknown field; a request has job, type, key, at, params and id", wrong.JSONPointer.LastToken())
	case wrong.JSONPointer == "/at":
		return errors.New("at: must be a time with seconds and a zone, such as 2026-11-21T08:30:00Z")
	case wrong.JSONPointer == "":
		return errors.New("the record is not a JSON object")
	}
	return fmt.Errorf("%s: has the wrong type; params is an object, and job, type, key and id are strings", wrong.JSONPointer.LastToken())
}

// TimerProgress is a record in timer-state under timer.CursorKey or timer.AnswersKey.
type TimerProgress struct {
	V       int            `json:"v"`
	Cursor  timer.Cursor   `json:"cursor,omitempty"`
	Answers []timer.Answer `json:"answers,omitempty"`
}

// EncodeTimers calls add with each record that the effects have for timer-state.
func EncodeTimers(f *shard.Effects, add func(key string, value []byte, err error)) {
	const answersPerRecord = 250
	for _, w := range f.Timers {
		add(w.RecordKey(), w.Value, nil)
	}
	for _, r := range f.Parked {
		value, err := encodeParked(*r)
		add(parkedKey(r), value, err)
	}
	for answers := range slices.Chunk(f.TimerAnswers, answersPerRecord) {
		value, err := encode(&TimerProgress{V: Version, Answers: answers})
		add(timer.AnswersKey, value, err)
	}
	if len(f.TimerCursor) > 0 {
		value, err := encode(&TimerProgress{V: Version, Cursor: f.TimerCursor})
		add(timer.CursorKey, value, err)
	}
}

// DecodeTimerProgress reads a record in timer-state that is not that of a timer.
func DecodeTimerProgress(value []byte) (p TimerProgress, err error) {
	err = decode(value, &p, &p.V)
	return p, err
}
