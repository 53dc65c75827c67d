package main

import (
	"fmt"
	"slices"
	"strings"

	"github.com/alecthomas/kong"
	"github.com/cpuguy83/go-md2man/v2/md2man"

	"github.com/belfry-cron/belfry/internal/cli"
)

// pages returns the pages in roff, by name. The flags that most commands share are only in
// belfry(1).
func pages(app *kong.Application) map[string][]byte {
	all := map[string][]byte{}
	var shared []*kong.Flag
	var visit func(n *kong.Node)
	visit = func(n *kong.Node) {
		var own []*kong.Flag
		for _, flag := range slices.Concat(n.AllFlags(true)...) {
			switch {
			case flag != app.HelpFlag && !cli.SharedFlag(flag):
				own = append(own, flag)
			case !slices.ContainsFunc(shared, func(f *kong.Flag) bool { return f.Name == flag.Name }):
				shared = append(shared, flag)
			}
		}
		for _, child := range commands(n) {
			visit(child)
		}
		if n == app.Node {
			own = shared
		}
		all[nameOf(n)] = md2man.Render([]byte(markdown(n, own)))
	}
	visit(app.Node)
	return all
}

func commands(n *kong.Node) []*kong.Node {
	return slices.DeleteFunc(slices.Clone(n.Children), func(child *kong.Node) bool { return child.Hidden })
}

// nameOf returns the name of a command's page, such as belfry-dead-list.
func nameOf(n *kong.Node) string {
	if n.Parent == nil {
		return n.Name
	}
	return nameOf(n.Parent) + "-" + n.Name
}

// markdown returns the page of a command with these flags.
func markdown(n *kong.Node, flags []*kong.Flag) string {
	var b strings.Builder
	summary, _, _ := strings.Cut(n.Help, "\n")
	fmt.Fprintf(&b, "# %s 1 \"\" \"Belfry\" \"Belfry Manual\"\n\n", strings.ToUpper(nameOf(n)))
	fmt.Fprintf(&b, "# NAME\n\n%s - %s\n\n", nameOf(n), escape(strings.TrimSuffix(summary, ".")))
	fmt.Fprintf(&b, "# SYNOPSIS\n\n**belfry** %s\n\n# DESCRIPTION\n\n", escape(strings.TrimSpace(n.Summary())))
	for line := range strings.Lines(n.Help + "\n\n" + strings.TrimSpace(n.Detail) + "\n") {
		if !strings.HasPrefix(line, "    ") { // an example is a code block in Markdown too
			line = escape(line)
		}
		b.WriteString(line)
	}
	section := ""
	item := func(in, term, text string) {
		if in != section {
			section = in
			fmt.Fprintf(&b, "\n# %s\n", section)
		}
		fmt.Fprintf(&b, "\n**%s**\n: %s\n", escape(term), escape(text))
	}
	for _, arg := range n.Positional {
		item("ARGUMENTS", arg.Summary(), arg.Help)
	}
	for _, child := range commands(n) {
		item("COMMANDS", nameOf(child)+"(1)", child.Help)
	}
	for _, flag := range flags {
		in := "OPTIONS"
		if flag.Group != nil && flag.Group.Key != "common" && cli.SharedFlag(flag) {
			in = "CONNECTION"
		}
		item(in, flag.String(), kong.DefaultHelpValueFormatter(flag.Value))
	}
	if n.Parent != nil {
		b.WriteString("\n# SEE ALSO\n\n**belfry(1)** has the common flags, those of the connection, and the exit codes.\n")
	}
	return b.String()
}

// escape keeps Markdown from interpreting a text.
func escape(text string) string {
	var b strings.Builder
	for _, r := range text {
		if strings.ContainsRune("\\`*_[]<>#|&", r) {
			b.WriteByte('\\')
		}
		b.WriteRune(r)
	}
	return b.String()
}
