package broker

import (
	"fmt"
	"os"
	"reflect"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestKfakeIsAsReviewed compares kfake's version, and all fields of the structs that kfake_state.go
// reaches into, with testdata/kfake.txt. A new field that the cleaner leaves stale, or a new
// meaning of an old one, would damage data without failing another test.
func TestKfakeIsAsReviewed(t *testing.T) {
	mod, err := os.ReadFile(repo.Path(t, "go.mod"))
	require.NoError(t, err)
	var got strings.Builder
	fmt.Fprintf(&got, "%s\n", regexp.MustCompile(`kfake v\S+`).Find(mod))
	for _, path := range []string{
		"", "control", "pids", "pids ids", "data", "data tps", "data tps abortedTxns", "data tps segments", "data tps segments index",
	} {
		typ := reflect.TypeFor[kfake.Cluster]()
		for name := range strings.FieldsSeq(path) {
			f, ok := typ.FieldByName(name)
			require.True(t, ok, "%s has no field %s", typ, name)
			for typ = f.Type; typ.Kind() != reflect.Struct; {
				typ = typ.Elem()
			}
		}
		fmt.Fprintf(&got, "\n%s\n", typ)
		for f := range typ.Fields() {
			fmt.Fprintf(&got, "\t%s %s\n", f.Name, f.Type)
		}
	}
	const file = "testdata/kfake.txt"
	if os.Getenv("REWRITE") != "" {
		require.NoError(t, os.WriteFile(file, []byte(got.String()), 0o644))
	}
	want, err := os.ReadFile(file)
	require.NoError(t, err)
	require.Equal(t, string(want), got.String(), "kfake has changed: see \"Update kfake\" in docs/internals/changes.md")
}

func TestFileInterfacesAreThoseOfKfake(t *testing.T) {
	methods := func(typ reflect.Type) (all []string) {
		for m := range typ.Methods() {
			all = append(all, m.Name+strings.ReplaceAll(m.Type.String(), "broker.kfakeFile", "kfake.file"))
		}
		return all
	}
	for name, ours := range map[string]reflect.Type{"fs": reflect.TypeFor[kfakeFS](), "pidsLogFile": reflect.TypeFor[kfakeFile]()} {
		theirs, _ := reflect.TypeFor[kfake.Cluster]().FieldByName(name)
		require.Equal(t, methods(theirs.Type), methods(ours))
	}
}
