package client

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"maps"
	"time"
)

// plainJob and plainCall have the fields of Job and Call without their methods.
type (
	plainJob  Job
	plainCall Call
)

// jobRecord has the fields of a Job, other than Other, in the form of the API.
type jobRecord struct {
	plainJob

	JitterMillis  int64 `json:"jitter_ms,omitzero"`
	TimeoutMillis int64 `json:"timeout_ms,omitzero"`
}

// MarshalJSON returns j in the form of the API.
func (j Job) MarshalJSON() ([]byte, error) {
	return joinFields(jobRecord{plainJob(j), millis(j.Jitter), millis(j.Timeout)}, j.Other)
}

// UnmarshalJSON reads a job in the form of the API.
func (j *Job) UnmarshalJSON(text []byte) error {
	var r jobRecord
	other, err := splitFields(text, &r)
	command, _ := other["command"].([]any)
	if len(command) == 0 {
		delete(other, "command") // the API writes an empty one for the other actions
	}
	*j = Job(r.plainJob)
	j.Jitter = time.Duration(r.JitterMillis) * time.Millisecond
	j.Timeout = time.Duration(r.TimeoutMillis) * time.Millisecond
	j.Other = other
	return err
}

// MarshalJSON returns c in the form of the API.
func (c Call) MarshalJSON() ([]byte, error) { return joinFields(plainCall(c), c.Other) }

// UnmarshalJSON reads a call in the form of the API.
func (c *Call) UnmarshalJSON(text []byte) (err error) {
	c.Other, err = splitFields(text, (*plainCall)(c))
	return err
}

// marshal returns the JSON of v, which is the same for equal values. It replaces invalid UTF-8, and writes nil as null.
func marshal(v any) ([]byte, error) {
	return json.Marshal(v, json.Deterministic(true), jsontext.AllowInvalidUTF8(true), json.FormatNilSliceAsNull(true), json.FormatNilMapAsNull(true))
}

// millis rounds up, so that a short timeout does not become none.
func millis(d time.Duration) int64 {
	if d > 0 {
		d += time.Millisecond - 1
	}
	return d.Milliseconds()
}

// joinFields returns one JSON object with the fields of a struct and the others. Those of the struct win.
func joinFields(known any, other map[string]any) ([]byte, error) {
	fields, err := fieldsOf(known)
	if err != nil {
		return nil, err
	}
	all := map[string]any{}
	maps.Copy(all, other)
	maps.Copy(all, fields)
	return marshal(all)
}

// splitFields decodes a JSON object into a struct, and returns the fields that this does not hold.
func splitFields(text []byte, known any) (other map[string]any, err error) {
	err = json.Unmarshal(text, known)
	if err != nil {
		return nil, err
	}
	held, err := fieldsOf(known)
	if err != nil {
		return nil, err
	}
	other, err = fieldsOf(jsontext.Value(text))
	for name := range held {
		delete(other, name)
	}
	if len(other) == 0 {
		return nil, err
	}
	return other, err
}

// fieldsOf returns the fields of v in JSON.
func fieldsOf(v any) (fields map[string]any, err error) {
	text, err := marshal(v)
	if err != nil {
		return nil, err
	}
	err = json.Unmarshal(text, &fields)
	return fields, err
}
