package store_test

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// These tests find the fields of a state by reflection, so they also cover those that are added later.

const stale = `if you have added a field, run "make generate"`

func TestEveryFieldIsPacked(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		st := drawState(t, func(f reflect.StructField) bool {
			return f.Tag.Get("pack") == "busy" || rapid.IntRange(0, 4).Draw(t, "zero") == 4
		})
		require.Empty(t, cmp.Diff(&st, store.Repack(&st)), stale)
	})
}

func TestAStateWithABusyFieldIsNotPacked(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		countdown := rapid.IntRange(1, 16).Draw(t, "busy field")
		st := drawState(t, func(f reflect.StructField) bool {
			if f.Tag.Get("pack") != "busy" {
				return false
			}
			countdown--
			return countdown != 0
		})
		require.Equal(t, countdown <= 0, store.Repack(&st) == nil, stale)
	})
}

func TestEveryFieldIsCopiedAndEncoded(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		st := drawState(t, func(reflect.StructField) bool { return false })
		copied := jobstate.Snapshot(st)
		require.Equal(t, st, copied)
		requireUnshared(t, "JobState", reflect.ValueOf(st), reflect.ValueOf(copied))

		value, err := topic.EncodeState(st)
		require.NoError(t, err)
		decoded, err := topic.DecodeState(value)
		require.NoError(t, err)
		decoded.V = st.V
		require.Equal(t, st, decoded, stale)
	})
}

// requireUnshared checks that a and b only share the memory of fields that declare so.
func requireUnshared(t *rapid.T, path string, a, b reflect.Value) {
	switch kind := a.Kind(); {
	case a.IsZero(), a.Type() == reflect.TypeFor[time.Time]():
	case kind == reflect.Struct:
		for f := range a.Type().Fields() {
			if f.Tag.Get("copy") != "shared" {
				requireUnshared(t, path+"."+f.Name, a.FieldByIndex(f.Index), b.FieldByIndex(f.Index))
			}
		}
	case slices.Contains([]reflect.Kind{reflect.Pointer, reflect.Slice, reflect.Map}, kind) && a.Pointer() == b.Pointer():
		t.Fatalf("%s is not copied; %s", path, stale)
	case kind == reflect.Pointer:
		requireUnshared(t, path, a.Elem(), b.Elem())
	case kind == reflect.Slice:
		requireUnshared(t, path, a.Index(0), b.Index(0))
	}
}

// drawState returns a state within the bounds, in which each stored field is set unless it is left out.
func drawState(t *rapid.T, leaveOut func(reflect.StructField) bool) (st jobstate.JobState) {
	fill(t, reflect.ValueOf(&st).Elem(), leaveOut)
	for i := range st.Active { // the tests of jobstate cover how phases are stored
		st.Active[i].Phase = phase.Running
	}
	return st
}

func fill(t *rapid.T, v reflect.Value, leaveOut func(reflect.StructField) bool) {
	if value := drawLeaf(t, v.Type()); value != nil {
		v.Set(reflect.ValueOf(value).Convert(v.Type()))
		return
	}
	draw := func(typ reflect.Type) reflect.Value {
		part := reflect.New(typ).Elem()
		fill(t, part, leaveOut)
		return part
	}
	switch v.Kind() { // drawLeaf has taken all others but structs
	case reflect.Pointer:
		v.Set(draw(v.Type().Elem()).Addr())
	case reflect.Slice:
		for range rapid.IntRange(1, 2).Draw(t, "length") {
			v.Set(reflect.Append(v, draw(v.Type().Elem())))
		}
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(draw(v.Type().Key()), draw(v.Type().Elem()))
	default:
		for f := range v.Type().Fields() {
			if f.Tag.Get("json") != "-" && !leaveOut(f) {
				fill(t, v.FieldByIndex(f.Index), leaveOut)
			}
		}
	}
}

// drawLeaf returns a value that is not zero, or nil if the type has parts to fill.
func drawLeaf(t *rapid.T, typ reflect.Type) any {
	switch zero := reflect.Zero(typ); {
	case typ == reflect.TypeFor[time.Time]():
		return time.Unix(rapid.Int64Range(-62135596799, 253402300799).Draw(t, "second"), rapid.Int64Range(0, 999_999_999).Draw(t, "nanosecond")).UTC()
	case typ == reflect.TypeFor[time.Duration]():
		return rapid.Int64Range(1, 1_000_000).Draw(t, "milliseconds") * int64(time.Millisecond)
	case typ == reflect.TypeFor[job.Job](): // its fields have their own declarations and tests
		return job.Job{Name: "own", Action: job.Action{Command: []string{"true"}}}
	case typ.Kind() == reflect.Bool:
		return true
	case typ.Kind() == reflect.String, typ.Kind() == reflect.Interface:
		packedSpecially := []string{"0123456789ab", "0123456789AB", "abc", string(run.StateDead), string(run.NewID("a", time.Unix(1, 0), ""))}
		return rapid.OneOf(rapid.SampledFrom(packedSpecially), rapid.StringMatching(`[A-Z]{1,8}`)).Draw(t, "text")
	case zero.CanInt(), zero.CanUint():
		return rapid.IntRange(1, run.MaxParallel).Draw(t, "number")
	}
	return nil
}
