package jobstate

import (
	"encoding/json/v2"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/phase"
)

func TestStoredFieldsGiveOnePhase(t *testing.T) {
	for fields, want := range map[string]phase.Phase{
		`"attempt":1,"state":"waiting"`:                     phase.Admitted,
		`"attempt":1,"state":"waiting","waits":"lock: db"`:  phase.Admitted,
		`"attempt":2,"state":"waiting"`:                     phase.Backoff,
		`"attempt":1,"state":"waiting","yields":true`:       phase.Displaced,
		`"attempt":1,"state":"waiting","waits":"no_worker"`: phase.Waiting,
		`"attempt":1,"state":"queued"`:                      phase.Dispatched,
		`"attempt":1,"state":"claimed"`:                     phase.Claimed,
		`"attempt":1,"state":"started"`:                     phase.Running,
	} {
		stored := `{"run":"r","due":"2027-01-01T00:00:00Z","not_before":"2027-01-01T00:00:00Z","trigger":"schedule","cluster":"c",` + fields + "}"
		var a Active
		require.NoError(t, json.Unmarshal([]byte(stored), &a))
		require.Equal(t, want, a.Phase, fields)
		again, err := json.Marshal(&a)
		require.NoError(t, err)
		require.JSONEq(t, stored, string(again))
	}
}

// Releases up to 0.11 also set yields for a run that waits for a reason.
func TestYieldsWithAReasonIsWaiting(t *testing.T) {
	var a Active
	require.NoError(t, json.Unmarshal([]byte(`{"run":"r","attempt":1,"state":"waiting","waits":"no_worker","yields":true}`), &a))
	require.Equal(t, phase.Waiting, a.Phase)
}

func TestEveryFieldOfARunIsStored(t *testing.T) {
	var a Active
	for field, value := range reflect.ValueOf(&a).Elem().Fields() {
		switch {
		case slices.Contains([]string{"Phase", "Reason", "Placed"}, field.Name):
		case value.CanInt():
			value.SetInt(int64(field.Index[0]))
		case value.Kind() == reflect.String:
			value.SetString(field.Name)
		case value.Kind() == reflect.Bool:
			value.SetBool(true)
		case value.Kind() == reflect.Pointer:
			value.Set(reflect.New(field.Type.Elem()))
		default:
			value.Set(reflect.ValueOf(time.Unix(int64(field.Index[0]), 0)))
		}
	}
	record := a.plainFields()
	require.Equal(t, a, record.plainFields())
}
