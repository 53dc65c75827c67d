package cli

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"strings"

	"github.com/belfry-cron/belfry/docs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
)

// shownMatches is how many results of a search fit on a screen.
const shownMatches = 8

type manualCmd struct {
	Page   []string `arg:"" optional:"" sep:"none" help:"A page, a section as PAGE#ANCHOR, or words to search for (default: the index)."`
	Search string   `placeholder:"WORDS" help:"Search for these words, even if they name a page."`
}

func (manualCmd) Help() string {
	return "The manual is part of this program, so it needs neither Kafka nor a network. The web interface shows it too.\n\n" +
		"Examples:\n\n" +
		"    belfry manual tutorial | less\n" +
		"    belfry manual docs/runbooks/NoScheduler.md\n" +
		"    belfry manual skip holidays"
}

// Run prints a page as Markdown, or the results of a search.
func (c *manualCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	words := strings.Join(c.Page, " ")
	if c.Search != "" {
		// Without quotes, the other words of a search arrive as arguments.
		return searchManual(ctx, s.Out, strings.TrimSpace(c.Search+" "+words))
	}
	text, err := docs.Read(cmp.Or(words, "README.md"))
	if err != nil && !isPagePath(words) {
		return searchManual(ctx, s.Out, words)
	}
	if err != nil {
		return cmdutil.WithExitCode(cmdutil.ExitNotFound, fmt.Errorf(`%w. To search, use "belfry manual WORDS"`, err))
	}
	_, err = io.WriteString(s.Out, text)
	return err
}

// isPagePath reports whether text is meant as the address of a page, not as a search.
func isPagePath(text string) bool {
	if strings.Contains(text, " ") {
		return false
	}
	return strings.ContainsAny(text, "/#") || strings.HasSuffix(text, ".md")
}

func searchManual(ctx context.Context, out io.Writer, words string) error {
	matches, err := docs.Search(ctx, words)
	if err != nil {
		return err
	}
	if len(matches) == 0 {
		return cmdutil.WithExitCode(cmdutil.ExitNotFound, fmt.Errorf(`nothing in the manual matches %q; "belfry manual" lists the pages`, words))
	}
	for _, m := range matches[:min(len(matches), shownMatches)] {
		if _, err := fmt.Fprintf(out, "%s\n  %s\n  belfry manual %s\n\n", m.Title, m.Excerpt, m.Address); err != nil {
			return err
		}
	}
	return nil
}

// offerManual tells a person how to read the first page that a command has named on its screens.
func offerManual(stderr io.Writer, screens ...io.Writer) {
	if isTerminal, _ := render.Terminal(stderr); !isTerminal {
		return
	}
	for _, screen := range screens {
		if page := render.NamedPage(screen); page != "" {
			_, _ = fmt.Fprintf(stderr, "To read the page: belfry manual %s\n", page)
			return
		}
	}
}
