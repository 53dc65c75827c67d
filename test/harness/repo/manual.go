package repo

import (
	"os"
	"strings"
	"testing"
)

// CodeBlock returns the first fenced block of a Markdown file that contains text, so that a test
// can run what the manual shows. The page is relative to the root of the repository.
func CodeBlock(tb testing.TB, page, text string) string {
	tb.Helper()
	markdown, err := os.ReadFile(Path(tb, page))
	if err != nil {
		tb.Fatal(err)
	}
	for i, part := range strings.Split(string(markdown), "```") {
		_, block, _ := strings.Cut(part, "\n")
		if i%2 == 1 && strings.Contains(block, text) {
			return block
		}
	}
	tb.Fatalf("%s has no code block with %q", page, text)
	return ""
}
