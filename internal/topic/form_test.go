package topic_test

import (
	"bytes"
	"math"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/run"
	"github.com/belfry-cron/belfry/internal/shard"
	"github.com/belfry-cron/belfry/internal/topic"
)

// usual returns a record of each kind that has a form, as most of them are.
func usual() []any {
	const id, fence = "6dc52117-8119-59b5-aec4-4955c1e82183", 1_798_000_000_000_001
	due := time.Date(2026, 12, 25, 3, 0, 0, 0, time.UTC)
	at := due.Add(1234567 * time.Nanosecond)
	command, env := []string{"/bin/sh", "-c", "report > größe"}, map[string]string{"A": "1", "B": ""}
	ended := shard.Summary{ID: id, Due: due, State: run.StateSucceeded, Attempts: 1, EndedAt: at, Took: time.Second}
	return []any{
		&topic.Job{V: 1, AppliedAt: at, Job: job.Job{Name: "report", Schedule: "0 3 * * *", Cluster: "a", Command: command, Labels: env}},
		&run.Run{
			V: 1, ID: id, Job: "report", Cluster: "a", Due: due, NotBefore: due, StagedAt: at, Attempt: 1, Fence: fence,
			Trigger: run.TriggerSchedule, Command: command, Env: env, Linger: true, Timeout: time.Hour, OnLost: job.LostFail,
		},
		&run.Event{
			V: 1, Type: run.EventFinished, Job: "report", Run: id, Due: due, Attempt: 1, Fence: fence, At: at, By: "worker-1",
			Outcome: &run.Outcome{State: run.StateFailed, ExitCode: -1, StartedAt: due, EndedAt: at, CPUTime: time.Millisecond},
		},
		&shard.JobState{
			V: 2, Job: "report", Through: due, Fence: fence, Recent: []shard.Summary{ended, ended},
			Active: []shard.Active{{ID: id, Due: due, NotBefore: due, Attempt: 1, State: run.StateQueued}},
		},
	}
}

// readsAlike requires that the form reads value as the library does, if it reads it at all.
func readsAlike(t require.TestingT, like any, value []byte) (done bool) {
	typ := reflect.TypeOf(like).Elem()
	got, want := reflect.New(typ).Interface(), reflect.New(typ).Interface()
	if _, done = topic.ByForm(got, append([]byte{}, value...)); done {
		require.NoError(t, topic.Unmarshal(value, want), "%s", value)
		require.Equal(t, want, got, "%s", value)
	}
	return done
}

// codesAlike requires the same of writing record, and of reading what was written.
func codesAlike(t require.TestingT, record any) (wrote, read bool) {
	want, err := topic.Marshal(record)
	got, wrote := topic.ByForm(record, nil)
	if wrote {
		require.NoError(t, err)
		require.Equal(t, string(want), string(got))
	}
	return wrote, err == nil && readsAlike(t, record, want)
}

func TestUsualRecordsDoNotNeedTheLibrary(t *testing.T) {
	for _, record := range usual() {
		_, onlyRead := record.(*topic.Job)
		wrote, read := codesAlike(t, record)
		require.True(t, read, "%T", record)
		require.Equal(t, !onlyRead, wrote, "%T", record)
	}
}

// samples returns values for a field of the type. The first is not zero.
func samples(typ reflect.Type) []reflect.Value {
	var all []any
	switch {
	case typ == reflect.TypeFor[time.Time]():
		at := time.Unix(1_800_000_000, 120_000).UTC()
		all = []any{at, at.In(time.FixedZone("", 3600)), at.AddDate(8000, 0, 0)}
	case typ == reflect.TypeFor[map[string]any]():
		all = []any{map[string]any{"later": "x"}}
	case typ.Kind() == reflect.Map:
		all = []any{map[string]string{"b": "\n", "a": "x"}, map[string]string{"": "", "ä": "x", "z": "y"}, map[string]string{}}
	case typ.Kind() == reflect.Slice:
		all = []any{reflect.MakeSlice(typ, 2, 2).Interface(), reflect.MakeSlice(typ, 0, 0).Interface()}
	case typ.Kind() == reflect.String:
		all = []any{"x", `"\`, "<\x01\u2028ä", "\xff"}
	case typ.Kind() == reflect.Bool:
		all = []any{true}
	default:
		all = []any{1, -1, 1_500_000, math.MaxInt64, math.MinInt64 + 1}
	}
	var values []reflect.Value
	for _, v := range all {
		values = append(values, reflect.ValueOf(v).Convert(typ))
	}
	return append(values, reflect.Zero(typ))
}

func fieldsOfRecord(record any) []field {
	return fieldsOf(reflect.TypeOf(record).Elem(), "", func(r reflect.Value) reflect.Value { return r })
}

// A new field of a record fails this test until its form lists it, or names it as unusual.
func TestFormsForgetNoField(t *testing.T) {
	for i, like := range usual() {
		for _, f := range fieldsOfRecord(like) {
			for _, sample := range samples(f.typ) {
				record := usual()[i]
				f.set(reflect.ValueOf(record).Elem(), sample)
				codesAlike(t, record)
			}
		}
	}
}

func TestFormsKeepTheOrderOfFields(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		record := rapid.SampledFrom(usual()).Draw(t, "record")
		for _, f := range fieldsOfRecord(record) {
			before, _ := topic.ByForm(record, nil)
			f.set(reflect.ValueOf(record).Elem(), samples(f.typ)[0])
			if _, done := topic.ByForm(record, nil); !done || rapid.Bool().Draw(t, f.path) {
				reflect.ValueOf(record).Elem().SetZero()
				require.NoError(t, topic.Unmarshal(before, record))
			}
		}
		codesAlike(t, record)
	})
}

// Each change leaves text that a careless reader would accept, or read in another way.
func TestFormsReadOddTextAsTheLibraryDoes(t *testing.T) {
	changes := [][2]string{
		{`"v":`, `"v":0`},
		{`"v":`, `"v":+`},
		{`"v":`, `"v":0.`},
		{`"v":`, `"v": `},
		{`"v":`, `"v":1,"v":`},
		{`"v":`, `,"v":`},
		{`"shard":0`, `"shard":4294967296`},
		{`"shard":0`, `"shard":-0`},
		{`"fence":`, `"fence":999`},
		{`"fence":`, `"fence":1845`},
		{`_ms":`, `_ms":99999999999`},
		{`:true`, `:false`},
		{`T03:`, `T3:`},
		{`:00.`, `:00,`},
		{`00Z`, `00+24:00`},
		{`-25T`, `-32T`},
		{`"B":`, `"A":`},
		{`"A":"1","B":""`, ``},
		{`report`, `rep\u006frt`},
		{`report`, "rep\tort"},
		{`report`, "rep\xffort"},
		{`"]`, `",]`},
		{`"}`, `",}`},
		{`,"`, `"`},
	}
	for _, record := range usual() {
		value, err := topic.Marshal(record)
		require.NoError(t, err)
		for _, c := range changes {
			readsAlike(t, record, []byte(strings.Replace(string(value), c[0], c[1], 1)))
		}
		for end := range value {
			require.False(t, readsAlike(t, record, value[:end]))
		}
		require.False(t, readsAlike(t, record, slices.Concat(value, []byte("}"))))
	}
}

func FuzzForms(f *testing.F) {
	for _, record := range usual() {
		value, err := topic.Marshal(record)
		require.NoError(f, err)
		f.Add(value)
	}
	f.Fuzz(func(t *testing.T, value []byte) {
		for _, record := range usual() {
			readsAlike(t, record, value)
		}
	})
}

func BenchmarkForms(b *testing.B) {
	for _, record := range usual()[1:] {
		typ := reflect.TypeOf(record).Elem()
		value, err := topic.Marshal(record)
		require.NoError(b, err)
		for name, do := range map[string]func(){
			"write/form":    func() { topic.ByForm(record, nil) },
			"write/library": func() { _, _ = topic.Marshal(record) },
			"read/form":     func() { topic.ByForm(reflect.New(typ).Interface(), bytes.Clone(value)) },
			"read/library":  func() { _ = topic.Unmarshal(bytes.Clone(value), reflect.New(typ).Interface()) },
		} {
			b.Run(typ.Name()+"/"+name, func(b *testing.B) {
				for b.Loop() {
					do()
				}
			})
		}
	}
}
