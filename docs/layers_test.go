package docs

import (
	"go/parser"
	"go/token"
	"io/fs"
	"os"
	"path"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// layers lists the folders below a folder of internal, from the bottom up. A package imports only from rows below its own, and
// from its own row if that starts with "+". "." is the folder's own package. Folders without an entry have no rule.
func layers() map[string][]string {
	return map[string][]string{
		".": {
			"core clock blocking telemetry tokencache",
			"kafka",
			"scheduler worker admin",
			"server",
			"recovery",
			"app",
			"cli",
		},
		"core/shard": {"store", "runs", "timers backfills", "."},
		"core/claim": {"held", "slots contact", "."},
		"scheduler":  {"status", "hostclock metrics queues", "process", "owner", "membership export", "."},
		"worker": {
			"incarnation metrics topics",
			"+ executor keeper secret image outputlog",
			"inbox status death",
			"reporting output cpuuse",
			"running heartbeats",
			"loop claiming control",
			".",
			"tracing",
		},
		"admin": {
			"scan diagnosis paging periods phrase routes",
			"change states auditlog",
			"members recalls waits notices tokens topics",
			"+ jobs runs output timers hosts reports",
			"+ edits requests adjustments chains dead status outcome",
			"explain",
			".",
			"direct client",
		},
		"server/history":   {"schema", "model", "fold read", "prune", "."},
		"server/web":       {"+ site forms listing charts summary forecast view static", "pages", "."},
		"server/web/pages": {"overview jobs editor graph runs actions calendar system manual"},
		"app": {
			"lifecycle resources exporter",
			"reload jobsource",
			"httpserver",
			"process",
			"join embedded workers serving",
			"hosts",
			".",
		},
	}
}

// forbidden lists imports that the layers would allow.
func forbidden() []struct{ from, to, why string } {
	const roles = "the roles meet only in Kafka's topics"
	return []struct{ from, to, why string }{
		{"server", "scheduler", roles},
		{"server", "worker", roles},
		{"recovery", "worker", roles},
		{"cli", "scheduler", "only app runs a scheduler"},
		{"admin/client", "kafka", "the client only talks to a server"},
		{"admin/client", "admin/scan", "the client only talks to a server"},
		{"server/history/prune", "server/history/read", "what reading and writing share belongs in model"},
	}
}

func TestImportsFollowTheLayers(t *testing.T) {
	const module = "github.com/belfry-cron/belfry/"
	var wrong []string
	err := fs.WalkDir(os.DirFS("../internal"), ".", func(name string, _ fs.DirEntry, err error) error {
		isSource := strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go") && !strings.Contains(name, "testdata/")
		if err != nil || !isSource {
			return err
		}
		file, err := parser.ParseFile(token.NewFileSet(), "../internal/"+name, nil, parser.ImportsOnly)
		require.NoError(t, err)
		for _, spec := range file.Imports {
			imported, own := strings.CutPrefix(strings.Trim(spec.Path.Value, `"`), module)
			if !own || imported == "docs" {
				continue
			}
			if why := whyNot(path.Dir(name), strings.TrimPrefix(imported, "internal/")); why != "" {
				wrong = append(wrong, name+" imports "+imported+": "+why)
			}
		}
		return nil
	})
	require.NoError(t, err)
	require.Empty(t, wrong)
}

func TestLayersRefuseImports(t *testing.T) {
	for _, pair := range []string{
		"core/run kafka", "worker/loop scheduler", "server/api worker/keeper", "admin/runs admin/dead", "admin/jobs admin",
		"worker/loop worker/control", "server/web/pages/jobs server/web/pages/runs", "scheduler/owner core/shard/store", "admin/new admin/scan",
	} {
		from, to, _ := strings.Cut(pair, " ")
		require.NotEmpty(t, whyNot(from, to), pair)
	}
}

// whyNot returns why one package must not import another, or "" if it may.
func whyNot(from, to string) string {
	within := func(pkg, folder string) bool { return strings.HasPrefix(pkg+"/", folder+"/") }
	for _, rule := range forbidden() {
		if within(from, rule.from) && within(to, rule.to) {
			return rule.why
		}
	}
	if strings.HasPrefix(to, "core/shard/") && !within(from, "core/shard") {
		return "only package shard uses its layers"
	}

	folder, importer, imported := splitPaths(from, to)
	rows := layers()[folder]
	rowOf := func(name string) int {
		return slices.IndexFunc(rows, func(row string) bool { return slices.Contains(strings.Fields(row), name) })
	}
	own, other := rowOf(importer), rowOf(imported)
	switch {
	case rows == nil:
		return ""
	case own < 0 || other < 0:
		return "add the new package to the layers"
	case own == other && strings.HasPrefix(rows[own], "+"):
		return ""
	case other >= own:
		return imported + " is not below " + importer
	}
	return ""
}

// splitPaths returns the deepest folder that holds two different packages, and the name of each right below it.
func splitPaths(a, b string) (folder, first, second string) {
	x, y := strings.Split(a+"/.", "/"), strings.Split(b+"/.", "/")
	n := 0
	for x[n] == y[n] {
		n++
	}
	return path.Clean(path.Join(x[:n]...)), x[n], y[n]
}
