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
	typed, widened := typedFlags(parsed), widenedByEmpty(parsed)
	limits := []string{"cluster", "label", "job", "host", "since", "policy", "trusted-keys"}
	for _, f := range parsed.Flags() {
		hasEmptyItem := f.IsCumulative() && typedEmpty(parsed.Args, f)
		empty := isEmpty(f) || hasEmptyItem
		switch n := typed[f]; {
		case n == 0, f.IsBool(), f.IsCounter():
		case slices.Contains(widened, f.Name) && empty:
			return fmt.Errorf("--%s is empty, so it would not restrict anything. Give it a value, or leave it out", f.Name)
		case slices.Contains(limits, f.Name) && isEmpty(f):
			s.Log.Warn("a flag is empty, so it does not restrict anything. Give it a value, or remove it", "flag", "--"+f.Name)
		case f.Name == "brokers" && usesServer(parsed):
			s.Log.Warn("--brokers is ignored, because --server or BELFRY_SERVER is set", "do", "add --server= to use these brokers")
		case n > 1 && !f.IsCumulative() && f.Target.Kind() != reflect.Slice: // kong overlooks named lists, such as that of --jobs
			s.Log.Warn("a flag that takes one value is repeated, and only the last value is used", "flag", "--"+f.Name)
		case f.IsMap() && n > f.Target.Len():
			s.Log.Warn("the same NAME is given twice in NAME=VALUE, and only its last value is used", "flag", "--"+f.Name)
		}
	}
	return nil
}

// widenedByEmpty returns the flags of a command that would make it change more, or for longer, if they were empty.
func widenedByEmpty(parsed *kong.Context) []string {
	is := func(names ...string) bool {
		return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(parsed.Command()+" ", name+" ") })
	}
	deletes := slices.ContainsFunc(parsed.Flags(), func(f *kong.Flag) bool { return f.Name == "delete" && f.IsBool() && f.Target.Bool() })
	switch {
	case is("pause", "skip", "mute", "run", "repair"):
		return []string{"label", "host", "since", "hold"}
	case is("resume", "dead requeue", "dead discard"):
		return []string{"label", "job", "reason", "timer-key", "hold"}
	case is("logs") && deletes:
		return []string{"host"}
	case is("token"):
		return []string{"label", "cluster", "expires"}
	case is("host"):
		return []string{"expires", "grace"}
	}
	return nil
}

// isEmpty reports whether a text, a list or a map is empty.
func isEmpty(f *kong.Flag) bool {
	if f.Target.Kind() == reflect.String {
		return strings.TrimSpace(f.Target.String()) == ""
	}
	return f.IsCumulative() && f.Target.Len() == 0
}

// typedEmpty reports whether a flag has no value in one of its places, as in --label team=data --label "".
// kong leaves that out of the list.
func typedEmpty(args []string, f *kong.Flag) bool {
	for i, arg := range args {
		names := arg == "--"+f.Name || arg == "-"+string(f.Short)
		beforeEmpty := names && i+1 < len(args) && strings.TrimSpace(args[i+1]) == ""
		if beforeEmpty || arg == "--"+f.Name+"=" {
			return true
		}
	}
	return false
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
