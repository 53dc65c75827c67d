package cli

import (
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/cli/system"
)

// parser returns the parser of the grammar all. If command is one of its commands, the parser knows
// only that one, because building all of them takes longer than most commands run.
func parser(all any, command string, stdout, stderr io.Writer, exit func(int)) (*kong.Kong, error) {
	root := reflect.TypeOf(all).Elem()
	return kong.New(all,
		kong.IgnoreFields(otherCommands(root, command)...),
		kong.Bind(settings.FullParser(func() (*kong.Kong, error) {
			return parser(reflect.New(root).Interface(), "", stdout, stderr, exit)
		})),
		kong.PostBuild(system.ShadowWait),
		kong.Name("belfry"),
		kong.Description(description),
		kong.Writers(stdout, stderr),
		kong.Exit(exit),
		kong.ConfigureHelp(helpOptions()),
		kong.Help(printHelp),
		kong.ExplicitGroups([]kong.Group{
			{Key: "roles", Title: "Run Belfry:"},
			{Key: "jobs", Title: "Jobs:"},
			{Key: "runs", Title: "Runs:"},
			{Key: "kafka", Title: "The system:"},
			{Key: "common", Title: "Common flags:"},
			{Key: "server", Title: "A server instead of Kafka:"},
			{Key: "connection", Title: "Kafka:"},
		}),
		kong.Vars{"brokers": cmdutil.DefaultListen, "http": cmdutil.DefaultHTTP, "states": strings.Join(runs.StateWords(), ", ")},
	)
}

// otherCommands returns the patterns with which kong ignores the other commands of a grammar.
// It returns none if command is unknown, or needs the others.
func otherCommands(grammar reflect.Type, command string) []string {
	var fields []string
	for _, field := range reflect.VisibleFields(grammar) {
		if _, ok := field.Tag.Lookup("cmd"); ok {
			fields = append(fields, field.Name)
		}
	}
	at := slices.IndexFunc(fields, func(name string) bool { return strings.ToLower(name) == strings.ReplaceAll(command, "-", "") })
	if at < 0 || command == helpWord || strings.HasPrefix(command, "-") {
		return nil
	}
	return []string{"^" + grammar.Name() + `\.(` + strings.Join(slices.Delete(fields, at, at+1), "|") + ")$"}
}
