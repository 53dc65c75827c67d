package cli

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// helpWord is the name of helpCmd.
const helpWord = "help"

type helpCmd struct {
	Command []string `arg:"" optional:"" help:"The command, such as \"jobs\" or \"dead requeue\"."`
}

func (helpCmd) Help() string {
	return "Examples:\n\n    belfry help pause\n    belfry help dead requeue\n    belfry pause --help-all"
}

// Run prints the help of the command.
func (c *helpCmd) Run(ctx *kong.Context) error {
	// Without the flag, kong would choose the default subcommand of a command such as dead.
	args := slices.Concat(c.Command, []string{"--help"})
	traced, err := kong.Trace(ctx.Kong, args)
	if err == nil {
		err = traced.Error
	}
	if err != nil {
		return cmdutil.UsageError(cmdutil.WithUsageHint(err, args))
	}
	return traced.PrintUsage(false)
}

// helpAllFlag is --help-all.
type helpAllFlag bool

// IgnoreDefault keeps kong from choosing a default subcommand.
func (helpAllFlag) IgnoreDefault() {}

// BeforeReset prints the help with all flags.
func (helpAllFlag) BeforeReset(ctx *kong.Context) error {
	defer ctx.Exit(cmdutil.ExitOK)
	return kong.DefaultHelpPrinter(helpOptions(), ctx)
}

func helpOptions() kong.HelpOptions {
	return kong.HelpOptions{NoExpandSubcommands: true, Compact: true, FlagsLast: true, WrapUpperBound: 100, ValueFormatter: kong.DefaultHelpValueFormatter}
}

// printHelp prints --help. For a command it lists the command's own flags, and gives those that
// most commands share one line for each kind.
func printHelp(options kong.HelpOptions, ctx *kong.Context) error {
	command := ctx.Selected()
	if command == nil {
		return printOverview(options, ctx)
	}
	hideRareFlags(command)
	var connection, common []string
	for _, flag := range ctx.Flags() {
		switch {
		case flag.Hidden || !SharedFlag(flag):
			continue
		case flag.Group.Key != "common":
			connection = append(connection, flag.Name)
		case !strings.HasPrefix(flag.Name, helpWord):
			common = append(common, "--"+flag.Name)
		}
		flag.Hidden = true
	}
	ctx.Model.HelpFlag.Hidden = true
	if err := kong.DefaultHelpPrinter(options, ctx); err != nil {
		return err
	}
	text := "\n"
	if connection != nil {
		text += "Connection: " + abridged(connection) + "\n"
	}
	_, err := fmt.Fprintf(ctx.Stdout, "%sCommon:     %s\nRun \"%s --help-all\" to see all flags.\n", text, strings.Join(common, ", "), command.FullPath())
	return err
}

// printOverview prints the help of the program, with the commands that a newcomer needs.
func printOverview(options kong.HelpOptions, ctx *kong.Context) error {
	everyday := strings.Fields("up scheduler worker server init apply validate try import status jobs show pause resume run runs logs explain open doctor manual")
	for _, command := range ctx.Model.Children {
		command.Hidden = !slices.Contains(everyday, command.Name)
	}
	for _, flag := range ctx.Flags() {
		flag.Hidden = true
	}
	if err := kong.DefaultHelpPrinter(options, ctx); err != nil {
		return err
	}
	_, err := fmt.Fprintf(ctx.Stdout, "Run \"belfry --help-all\" to see all %d commands.\nThe web interface has the manual, at /docs/.\n", len(ctx.Model.Children))
	return err
}

// hideRareFlags leaves most flags of the commands that have dozens to --help-all.
func hideRareFlags(command *kong.Node) {
	everyday, long := map[string]string{
		"up":     "jobs dir listen http verbose hosts-listen clusters no-workers notices lead slots",
		"try":    "file due param input dry-run secrets-dir policy container-socket",
		"worker": "cluster join name queue slots label drain allow-root secrets-dir metrics-addr",
	}[command.Path()]
	if !long {
		return
	}
	for _, flag := range command.Flags {
		if !SharedFlag(flag) && !slices.Contains(strings.Fields(everyday), flag.Name) {
			flag.Hidden = true
		}
	}
}

// abridged names the connection's flags that most people need.
func abridged(names []string) string {
	var shown []string
	for _, name := range names {
		switch name {
		case "brokers", "prefix", "server":
			shown = append(shown, "--"+name)
		case "tls-ca", "sasl-user", "oauth-token-url":
			family, _, _ := strings.Cut(name, "-")
			shown = append(shown, "--"+family+"-*")
		}
	}
	return strings.Join(shown, ", ") + ", ..."
}

// SharedFlag reports whether a flag is one of those that most commands have: the common flags
// and those of the connection.
func SharedFlag(flag *kong.Flag) bool {
	return flag.Group != nil && (flag.Group.Key == "common" || flag.Group.Key == "connection" || flag.Group.Key == "server")
}

// Model returns the commands and flags with their help, from which tools/manpages writes the
// manual pages.
func Model() (*kong.Application, error) {
	k, err := parser(new(grammar), "", io.Discard, io.Discard, func(int) {})
	if err != nil {
		return nil, err
	}
	return k.Model, nil
}
