package advice

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// changing matches the commands that change something.
const changing = `belfry (apply|run|pause|resume|cancel|delete|dismiss|repair|backfill(?: list)?|mark-succeeded|dead (?:requeue|discard)|timer (?:set|cancel)|` +
	`topics (?:create|resize)|acls|host (?:add|remove|renew|revoke-old)|token (?:create|rotate|revoke)|passive (?:on|off)|move|recover|restore|salvage)\b`

func TestEachPrintedCommandIsListed(t *testing.T) {
	list, err := os.ReadFile("places.txt")
	require.NoError(t, err)
	listed := map[string]bool{}
	for _, row := range regexp.MustCompile(`(?m)^([^#\s]+) +\| (.*?) +\| (.*)$`).FindAllStringSubmatch(string(list), -1) {
		listed[row[1]+" | "+row[2]] = true
		for _, file := range regexp.MustCompile(`\S+\.txtar`).FindAllString(row[3], -1) {
			require.FileExists(t, repo.Path(t, "internal/cli/testdata/script/"+file))
		}
	}
	var missing []string
	tree := os.DirFS(repo.Path(t, "internal"))
	require.NoError(t, fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(name, ".go") || strings.HasSuffix(name, "_test.go") {
			return err
		}
		source, err := fs.ReadFile(tree, name)
		for _, command := range printedCommands(t, source) {
			if place := path.Dir(name) + " | " + command; !listed[place] && !slices.Contains(missing, place) {
				missing = append(missing, place)
			}
		}
		return err
	}))
	require.Empty(t, strings.Join(missing, "\n"), "let a test follow this advice, and add it to places.txt")
}

// printedCommands returns the commands in the strings of a file, except those of the help.
func printedCommands(t *testing.T, source []byte) (commands []string) {
	file, err := parser.ParseFile(token.NewFileSet(), "", source, parser.SkipObjectResolution)
	require.NoError(t, err)
	command := regexp.MustCompile(changing)
	ast.Inspect(file, func(node ast.Node) bool {
		switch n := node.(type) {
		case *ast.FuncDecl:
			return n.Name.Name != "Help"
		case *ast.Field:
			return false
		case *ast.BasicLit:
			for _, found := range command.FindAllStringSubmatch(n.Value, -1) {
				commands = append(commands, found[1])
			}
		}
		return true
	})
	return slices.DeleteFunc(commands, func(one string) bool { return one == "backfill list" })
}
