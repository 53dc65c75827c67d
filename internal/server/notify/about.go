package notify

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// about returns the lines that name the worker of a notice and give its job's description, as plain text.
// Each line ends with a newline. The description is one line, so that it cannot pass for another notice.
func about(n *run.Notice) (lines string) {
	if n.Worker != "" {
		lines += "Worker: " + flattened(n.Worker) + "\n"
	}
	if description := flattened(n.Description); description != "" {
		lines += "Description: " + description + "\n"
	}
	return lines
}

// chatAbout is like about, but for a chat. It breaks Markdown links, so that a description cannot hide an address
// behind a harmless text.
func chatAbout(n *run.Notice) string { return withoutLinkTexts(about(n)) }

// flattened returns text as one line without control characters.
func flattened(text string) string { return strings.Join(strings.Fields(terminal.Plain(text)), " ") }

// withoutLinkTexts breaks Markdown's [text](address) with a zero-width space.
func withoutLinkTexts(text string) string { return strings.ReplaceAll(text, "](", "]\u200b(") }
