package yamlfile

import (
	"fmt"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"
)

func TestDocuments(t *testing.T) {
	roots, wrong := Load([]byte("%YAML 1.2\n---\na: 1\n---\n# switched off\n---\n---\na: 2\n...\n--- {a: 3}\n---"))
	require.Nil(t, wrong)
	var got []string
	for _, root := range roots {
		got = append(got, fmt.Sprintf("%s on %d", root.Get("a"), root.Line))
	}
	require.Equal(t, []string{"1 on 3", "2 on 8", "3 on 10"}, got)
}

func TestTabs(t *testing.T) {
	for _, text := range []string{"a:\n  b: x\ty\n", "{\n\t\"a\": {\n\t\t\"b\":\t\"x\\ty\"\n\t}\n}\n"} {
		roots, wrong := Load([]byte(text))
		require.Nil(t, wrong, text)
		require.Equal(t, "x\ty", roots[0].Get("a", "b").String())
	}
}

// TestSplit checks that the head and the items are those of the whole document.
func TestSplit(t *testing.T) {
	const many = 700
	long := strings.Repeat("x", short/many)
	for name, c := range map[string]struct{ before, item, after string }{
		"block":       {"a: 1\nlist: # all\n", "- n: " + long + "\n  m: |\n    - x\n# c\n", "z: 2\n"},
		"JSON":        {`{"x-list": [1], "a": {"list": [2]},` + "\n" + `"list": [`, "\n" + `  {"n": "` + long + `\"],", "m": [1, 2]},`, "\n3],\n" + `"z": 2}`},
		"flow":        {"a: 1\nlist: [\n", "  {n: it's " + long + ", m: 'a'',]'}, # ], \"\n", "]\nz: 2\n"},
		"on one line": {`{"list":[`, `{"n":"ü` + long + `"},`, "3]}"},
	} {
		doc := Part{text: c.before + strings.Repeat(c.item, many) + c.after, above: 7}
		whole, wrong := new(Builder).Build(doc)
		require.Nil(t, wrong, name)
		head, items, wrong := doc.Split("list", 2*many)
		require.Nil(t, wrong, name)
		require.Len(t, items, len(whole.Get("list").Items), name)
		for i, item := range items {
			n, wrong := new(Builder).Build(item)
			require.Nil(t, wrong, name)
			if want := whole.Get("list").Items[i]; i < 3 || i == many-1 {
				require.Empty(t, cmp.Diff(want, n.Items[0], cmpopts.IgnoreUnexported(Node{}), cmpopts.IgnoreFields(Node{}, "Column")), name)
			}
		}
		root, wrong := new(Builder).Build(head)
		require.Nil(t, wrong, name)
		require.Empty(t, root.Get("list").List(), name)
		require.Equal(t, whole.Get("z"), root.Get("z"), name)

		_, _, wrong = doc.Split("list", len(items)-1)
		require.NotNil(t, wrong, name)
		require.Equal(t, items[len(items)-1].Line(), wrong.Line, name)
	}
}

func TestEstimateTokensIsUpperBound(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		words := rapid.SampledFrom([]string{"a", " ", "\n", "- ", "? ", ": ", ",", "[", "]", "{", "}", `"`, "'", " #", "&a ", "*a ", "!a ", "|\n", "<<: "})
		text := strings.Join(rapid.SliceOf(words).Draw(t, "text"), "")
		const atEnd = 2 // an empty block, an invalid token
		require.LessOrEqual(t, len(Part{text: text}.tokenize()), estimateTokens(text)+strings.Count(text, "|")+atEnd, "%q", text)
	})
}

func TestLimits(t *testing.T) {
	var keys, indented, aliases strings.Builder
	aliases.WriteString("a0: &a0 [x, x]\n")
	for i := range maxKeys + 1 {
		fmt.Fprintf(&keys, "k%d: v\n", i)
	}
	for i := range MaxDepth + 1 {
		fmt.Fprintf(&indented, "%*sa:\n", i, "")
		fmt.Fprintf(&aliases, "a%d: &a%d [*a%d, *a%d]\n", i+1, i+1, i, i)
	}
	for want, text := range map[string]string{
		"longer than 4 MiB":              "a: " + strings.Repeat("x", maxBytes),
		"more than 300000 values":        "a: [" + strings.Repeat("0,", MaxTokens/2) + "]",
		"[1:65] nested more than 64":     strings.Repeat("[", 100),
		"[65:66] nested more than 64":    indented.String(),
		"more than 5000 keys":            keys.String(),
		"5000 keys and items have no":    strings.Repeat("- # none\n", 2*maxEmpty),
		"their full key paths exceed":    strings.Repeat("k", 100_000) + ": [" + strings.Repeat("0,", 1000) + "]",
		"expand to more than 1000000":    aliases.String(),
		"has more than 20000 documents":  strings.Repeat("---\na\n", maxDocuments+1),
		"[65:1] nested more than 64 lev": strings.Repeat("&a\n", 100),
	} {
		_, wrong := Load([]byte(text))
		require.NotNil(t, wrong, want)
		require.ErrorContains(t, wrong, want)
		require.True(t, wrong.Limit, want)
	}
}

func TestSyntaxHints(t *testing.T) {
	for text, want := range map[string]string{
		"a:\n\tb: c\n":           "indent with spaces",
		"```yaml\na: b\n```\n":   "belong to Markdown",
		"// jobs\n{\"a\": 1}\n":  "a comment begins with #",
		"a: b\n---\nc: @daily\n": "[3:4] not YAML: '@' is a reserved character (a value that begins with @ needs quotes)",
		"a:\u00a0b\nc: d\n":      "U+00A0",
	} {
		_, wrong := Load([]byte(text))
		require.NotNil(t, wrong, text)
		require.ErrorContains(t, wrong, want)
	}
}

func TestErrorsQuoteNoSecret(t *testing.T) {
	for _, text := range []string{
		"password: hunter2\nlist: [a\nb: 3", "password: @hunter2", "password: *hunter2", "password: |hunter2\n", "password: >hunter2\n",
		`password: "\hunter2"`, "password: !!bool hunter2", "password: [hunter2]", "password: a: hunter2", "password: 'hunter2",
		"password=hunter2", "{password: a,hunter2}", "password=hunter2: a", "hunter2: a\nhunter2: a", "list: hunter2",
		"password: hunter2\nlsit: []", "%YAML hunter2\n---\na: b", "password: a\n---\npassword: hunter2",
	} {
		var into struct {
			Password string   `yaml:"password"`
			List     []string `yaml:"list"`
		}
		_, err := Decode([]byte(text), &into)
		require.Error(t, err, text)
		require.NotContains(t, err.Error(), "unter", text)
	}
}
