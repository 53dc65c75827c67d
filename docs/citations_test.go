package docs

import (
	"io/fs"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestJudgesQuoteTheManual checks the comments with which the judges in test/sim justify their exceptions.
func TestJudgesQuoteTheManual(t *testing.T) {
	comment := regexp.MustCompile(`// (docs/\S+): (.*)`)
	quotation := regexp.MustCompile(`^"(.+)"\.$`)
	tree := os.DirFS("../test/sim")
	checked := 0
	err := fs.WalkDir(tree, ".", func(path string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(path, ".go") {
			return err
		}
		source, err := fs.ReadFile(tree, path)
		for _, m := range comment.FindAllStringSubmatch(string(source), -1) {
			page, err := Read(m[1])
			require.NoError(t, err, "test/sim/%s", path)
			quoted := quotation.FindStringSubmatch(m[2])
			require.NotNil(t, quoted, "test/sim/%s: a citation is one line, with its words in quotes and then a full stop: %s", path, m[0])
			if !strings.Contains(withoutMarkup(page), withoutMarkup(quoted[1])) {
				t.Errorf("test/sim/%s: %s does not say %s", path, m[1], m[2])
			}
			checked++
		}
		return err
	})
	require.NoError(t, err)
	require.Positive(t, checked)
}

// withoutMarkup returns Markdown as one line, without emphasis, backticks and the targets of links.
func withoutMarkup(text string) string {
	markup := regexp.MustCompile("\\]\\([^)]*\\)|[][*`]")
	return strings.Join(strings.Fields(markup.ReplaceAllString(text, "")), " ")
}
