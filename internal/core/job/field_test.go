package job

import (
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

// TestDeclarationsMatchTheirStructs fails if a field has no declaration, or one that points
// elsewhere or has another name or type.
func TestDeclarationsMatchTheirStructs(t *testing.T) {
	var check func(g Group)
	check = func(g Group) {
		v := reflect.ValueOf(g).Elem()
		undeclared := map[string]any{}
		for _, f := range reflect.VisibleFields(v.Type()) {
			if key, _, _ := strings.Cut(f.Tag.Get("json"), ","); key != "" {
				undeclared[key] = v.FieldByIndex(f.Index).Addr().Interface()
			}
		}
		for f := range g.Fields {
			require.Contains(t, undeclared, f.Key(), "%s has no field with this JSON name", v.Type())
			require.Same(t, undeclared[f.Key()], f.Value, f.Name)
			delete(undeclared, f.Key())
			require.True(t, strings.HasSuffix(f.Help, "."), "%s needs a sentence", f.Name)
			require.NotZero(t, f.Version, "%s needs a Version: a new one if older members must not ignore the field, else Version1", f.Name)
			require.LessOrEqual(t, f.Version, NewestVersion, f.Name)
			if _, isJob := g.(*Job); isJob {
				require.NotZero(t, f.For, "%s needs For, with the actions that use the field", f.Name)
			}
			if f.Default != nil {
				require.IsType(t, f.Elem().Interface(), f.Default, "the default of %s", f.Name)
			}
			if parts := f.Parts(); parts != nil {
				check(parts)
			}
		}
		require.Empty(t, undeclared, "the Fields method of %s leaves these out", v.Type())
	}
	check(new(Job))
}

// setSomehow gives a field a value that is not zero.
func setSomehow(v reflect.Value) {
	switch kind := v.Kind(); {
	case kind == reflect.String:
		v.SetString("x")
	case kind == reflect.Bool:
		v.SetBool(true)
	case v.CanInt():
		v.SetInt(1)
	case v.CanFloat():
		v.SetFloat(1)
	case kind == reflect.Pointer:
		v.Set(reflect.New(v.Type().Elem()))
	case kind == reflect.Slice:
		v.Set(reflect.MakeSlice(v.Type(), 1, 1))
	case kind == reflect.Map:
		v.Set(reflect.MakeMap(v.Type()))
		v.SetMapIndex(reflect.ValueOf("x"), reflect.Zero(v.Type().Elem()))
	default:
		setSomehow(v.Field(0))
	}
}

// TestEachFieldRaisesTheVersion sets each field alone, and each part of a field that points to a group.
func TestEachFieldRaisesTheVersion(t *testing.T) {
	j := new(Job)
	for f := range j.Fields {
		if f.Name == "isolation" { // its value decides
			continue
		}
		setSomehow(f.Elem())
		require.Equal(t, f.Version, j.RecordVersion(), f.Name)
		for _, group := range f.Groups() {
			if f.Elem().Kind() != reflect.Pointer {
				break
			}
			for part := range group.Fields {
				setSomehow(part.Elem())
				require.Equal(t, part.Version, j.RecordVersion(), "%s.%s", f.Name, part.Name)
				require.Equal(t, !part.SchedulersOnly, j.RunVersion(RunFeatures{}) == part.Version, "%s.%s", f.Name, part.Name)
				part.Elem().SetZero()
			}
		}
		f.Elem().SetZero()
	}
}

// TestFieldsAreRefusedForOtherActions sets each field in a job with each action for which it is not declared.
func TestFieldsAreRefusedForOtherActions(t *testing.T) {
	command := []string{"true"}
	for _, action := range []Action{
		{Command: command},
		{Command: command, Isolation: IsolationMicroVM},
		{Command: command, Isolation: IsolationContainer},
		{HTTP: &HTTP{}},
		{Kafka: &Message{}},
		{Kubernetes: &Kubernetes{}},
	} {
		j := &Job{Action: action}
		for f := range j.Fields {
			if f.For.Has(action.Kind()) {
				continue
			}
			setSomehow(f.Elem())
			var refused []string
			for unused := range j.unused(j) {
				refused = append(refused, unused.Name)
			}
			require.Equal(t, []string{f.Name}, refused, action.Kind())
			f.Elem().SetZero()
		}
	}
}

func TestDefault(t *testing.T) {
	require.Equal(t, Job{
		Timezone: "UTC", Overlap: OverlapAllow, CatchUp: CatchUp{Policy: CatchUpLast, Window: time.Hour},
		RetryBackoff: Backoff{Initial: 10 * time.Second, Factor: 2, Max: time.Hour, Jitter: 0.2},
	}, Default())
	partial := Job{RetryBackoff: Backoff{Factor: 3}, CatchUp: CatchUp{Window: time.Minute}}.WithDefaults()
	require.Equal(t, Backoff{Factor: 3}, partial.RetryBackoff)
	require.Equal(t, Default().CatchUp, partial.CatchUp)
}

// TestDeclaredLengthsAreChecked covers fields that have no check of their own.
func TestDeclaredLengthsAreChecked(t *testing.T) {
	j := goodJob()
	j.Signature = strings.Repeat("x", MaxSignature)
	require.Empty(t, j.Validate())
	j.Signature += "x"
	require.Equal(t, []string{"signature: is 513 characters long, more than 512"}, texts(j.Validate()))
}
