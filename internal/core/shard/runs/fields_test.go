package runs

import (
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/admission"
	"github.com/belfry-cron/belfry/internal/core/dispatch"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/placement"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// ownOfAJob returns the fields that jobs cannot share, or that are not needed
// after due times were computed.
func ownOfAJob() []string {
	return []string{
		"Name", "Description", "Schedule", "Seconds", "Timezone", "OnlyOn", "ExceptOn", "Blackouts",
		"Command", "Labels", "Source", "Signature", "Unknown",
	}
}

// nonzero changes v, or a part of it, to a value other than zero.
func nonzero(t *testing.T, v reflect.Value) {
	switch v.Kind() {
	case reflect.String:
		v.SetString("other")
	case reflect.Bool:
		v.SetBool(true)
	case reflect.Int, reflect.Int64:
		v.SetInt(7)
	case reflect.Float64:
		v.SetFloat(7)
	case reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		value := reflect.New(v.Type().Elem()).Elem()
		nonzero(t, value)
		v.SetMapIndex(reflect.ValueOf("KEY"), value)
	case reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
		nonzero(t, v.Elem())
	case reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
		nonzero(t, v.Index(0))
	case reflect.Struct:
		nonzero(t, v.Field(0))
	default:
		require.Failf(t, "a field of a new kind", "%s", v.Kind())
	}
}

// TestEveryFieldOfAJobIsKept checks that the shard keeps every field of a
// definition, that jobs which differ in it do not share their rules, and that
// it reaches the run if runs have this field.
func TestEveryFieldOfAJobIsKept(t *testing.T) {
	inRun := reflect.TypeFor[run.Run]()
	for _, f := range reflect.VisibleFields(reflect.TypeFor[job.Job]()) {
		if f.Anonymous || slices.Contains(ownOfAJob(), f.Name) {
			continue
		}
		t.Run(f.Name, func(t *testing.T) {
			plain, other := job.Job{Action: job.Action{Command: []string{"x"}}}, job.Job{Action: job.Action{Command: []string{"x"}}}
			nonzero(t, reflect.ValueOf(&other).Elem().FieldByIndex(f.Index))
			s := store.New(store.Config{})
			rs := New(s.Store, dispatch.NewTracker(), placement.New())
			kept := s.DefinitionOf(&other, nil, nil).Def
			require.NotSame(t, s.DefinitionOf(&plain, nil, nil).Def, kept)
			want := reflect.ValueOf(other).FieldByIndex(f.Index).Interface()
			require.Equal(t, want, reflect.ValueOf(*kept).FieldByIndex(f.Index).Interface())

			if _, ok := inRun.FieldByName(f.Name); !ok {
				return
			}
			j := s.Add(&jobstate.JobState{Job: "j"})
			j.Define(s.DefinitionOf(&other, nil, nil))
			now := time.Unix(1_795_000_000, 0)
			if other.RunsOn != nil || other.Timers != nil { // such a run waits until a worker matches
				s.NoteWorkers([]member.Member{{Status: member.StatusLive, Heartbeat: member.Heartbeat{
					Role: member.RoleWorker, Reads: job.NewestVersion, Labels: other.RunsOn, Runs: member.Slots{Partitions: []int32{0}},
				}}}, now)
				rs.placer.Observe(s.Workers)
			}
			rs.dispatch(j, &jobstate.Active{ID: "r", Due: now, NotBefore: now, Attempt: 1}, &admission.Decision{Run: &admission.Run{}}, now)
			require.Len(t, s.Out.Enqueue, 1)
			require.Equal(t, want, reflect.ValueOf(s.Out.Enqueue[0].Run).FieldByName(f.Name).Interface())
		})
	}
}
