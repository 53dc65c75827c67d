package release

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"golang.org/x/mod/module"
	"golang.org/x/mod/zip"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestGoInstall runs `go install …@latest` against a proxy in a folder, which has
// the last commit as a module. That fails if the program needs what modules leave out, such
// as a symbolic link or a replace directive.
func TestGoInstall(t *testing.T) {
	need(t, "git")
	clone := shell{dir: repo.Path(t, ".")}

	tree, proxy, bin := t.TempDir(), t.TempDir(), t.TempDir()
	clone.run(t, "sh", "-c", `git archive HEAD | tar -x -C "$0"`, tree)
	publish(t, proxy, tree, module.Version{Path: strings.TrimSpace(clone.run(t, "go", "list", "-m")), Version: "v0.1.0"})

	// The dependencies come from the user's module cache, which must not get this version.
	clone.run(t, "go", "mod", "download")
	cache := strings.TrimSpace(clone.run(t, "go", "env", "GOMODCACHE"))
	user := shell{t.TempDir(), append(os.Environ(),
		"GOPROXY=file://"+proxy+",file://"+filepath.Join(cache, "cache", "download"), "GONOPROXY=none", "GOSUMDB=off",
		"GOMODCACHE="+t.TempDir(), "GOBIN="+bin, "GOFLAGS=-trimpath -modcacherw")}
	user.run(t, "go", "install", "github.com/belfry-cron/belfry/cmd/belfry@latest")
	runFirstJob(t, filepath.Join(bin, "belfry"), `v0\.1\.0 `)
}

// publish writes the module in tree into a folder that GOPROXY can name.
func publish(t *testing.T, proxy, tree string, m module.Version) {
	t.Helper()
	var archive strings.Builder
	require.NoError(t, zip.CreateFromDir(&archive, m, tree))
	mod, err := os.ReadFile(filepath.Join(tree, "go.mod"))
	require.NoError(t, err)
	dir := filepath.Join(proxy, m.Path, "@v")
	require.NoError(t, os.MkdirAll(dir, 0o700))
	for name, text := range map[string]string{
		"list": m.Version + "\n", m.Version + ".info": `{"Version": "` + m.Version + `"}`,
		m.Version + ".mod": string(mod), m.Version + ".zip": archive.String(),
	} {
		require.NoError(t, os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600))
	}
}
