package cli

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// typedFlags counts how often each flag is on the command line.
func typedFlags(parsed *kong.Context) map[*kong.Flag]int {
	typed := map[*kong.Flag]int{}
	for _, p := range parsed.Path {
		if p.Flag != nil && !p.Resolved {
			typed[p.Flag]++
		}
	}
	return typed
}

// checkTypedFlags reports values that would be dropped in silence. Wrappers repeat a flag to override
// their defaults, so that is no error. An empty limit usually comes from a variable that is not set.
func checkTypedFlags(s *cmdutil.Session, parsed *kong.Context) error {
	limits := []string{"cluster", "label", "job", "host", "since", "policy", "trusted-keys"}
	widens := slices.Contains([]string{"token", "run", "repair"}, strings.Split(parsed.Command(), " ")[0])
	typed := typedFlags(parsed)
	for _, f := range parsed.Flags() {
		emptyLimit := slices.Contains(limits, f.Name) && (f.IsCumulative() || f.Target.Kind() == reflect.String) && f.Target.Len() == 0
		switch n := typed[f]; {
		case n == 0, f.IsBool(), f.IsCounter():
		case emptyLimit && widens:
			return fmt.Errorf("--%s is empty, so it would not restrict anything. Give it a value, or leave it out", f.Name)
		case emptyLimit:
			s.Log.Warn("a flag is empty, so it does not restrict anything. Give it a value, or remove it", "flag", "--"+f.Name)
		case f.Name == "brokers" && usesServer(parsed):
			s.Log.Warn("--brokers is ignored, because --server or BELFRY_SERVER is set", "do", "add --server= to use these brokers")
		case n > 1 && !f.IsCumulative():
			s.Log.Warn("a flag that takes one value is repeated, and only the last value is used", "flag", "--"+f.Name)
		case f.IsMap() && n > f.Target.Len():
			s.Log.Warn("the same NAME is given twice in NAME=VALUE, and only its last value is used", "flag", "--"+f.Name)
		}
	}
	return nil
}

// usesServer reports whether the command asks a server instead of Kafka.
func usesServer(parsed *kong.Context) bool {
	for _, f := range parsed.Flags() {
		// The list of doctor only names servers to check.
		if f.Name == "server" && !f.IsCumulative() {
			return f.Target.String() != ""
		}
	}
	return false
}
