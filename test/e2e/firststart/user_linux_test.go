package firststart

import (
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestOrdinaryUser builds a source archive with empty caches, in a path with a space and an accent.
func TestOrdinaryUser(t *testing.T) {
	need(t, "first-start", "unshare", "setpriv", "localedef")
	home := newUser(t)
	inArchive := func(t *testing.T, name, umask string) terminal {
		t.Helper()
		term := home.with("UMASK=" + umask)
		term.dir = filepath.Join(home.dir, "Mes projets d’été "+name)
		unpack(t, term.dir, umask)
		terminal{dir: term.dir}.run(t, "chown -R 4242:4243 .")
		return term
	}
	for _, umask := range []string{"002", "077"} {
		t.Run("umask "+umask, func(t *testing.T) {
			term := inArchive(t, umask, umask)
			require.Equal(t, "4242 janvier -0330\n", term.run(t, `echo $(id -u) $(date -d 2027-01-01 '+%B %z')`))
			term.run(t, "make build")
			t.Run("first demo", term.demo)
			t.Run("second demo", term.demo)
			term.run(t, readmeLine(t, "go install"))
			term.run(t, `echo "wait: 30s" >belfry.yaml; ~/go/bin/belfry validate jobs.yaml`)
			term.run(t, "make quick-client")

			out, err := term.command(t.Context(), `make cross PLATFORMS="no/such linux/arm64" GO='sh -c "test \$$GOOS = linux"'`).CombinedOutput()
			require.Error(t, err, "a failure within a recipe must fail make:\n%s", out)
			term.run(t, `make cross PLATFORMS=linux/arm64 GO='sh -c "test \$$GOOS = linux"'`)
		})
	}
	t.Run("quick tests", func(t *testing.T) { inArchive(t, "tests", "002").run(t, readmeLine(t, "make test")) })
}

// newUser returns a terminal in the home of a user who only exists in its mount namespace. As on Ubuntu, her
// private group has her name, but not her number. Her Go modules come from those of this machine.
func newUser(t *testing.T) terminal {
	t.Helper()
	base := t.TempDir()
	root := terminal{dir: base, env: os.Environ()}
	root.run(t, `chmod 755 . ..
		install -d -o 4242 -g 4243 home home/run
		(cat /etc/passwd; echo "zoe:x:4242:4243::$PWD/home:/bin/bash") >passwd
		(cat /etc/group; echo zoe:x:4243:) >group
		localedef -i fr_FR -f UTF-8 "$PWD/fr_FR.UTF-8"`)
	root.dir = repo.Path(t, ".")
	root.run(t, "go mod download; go -C client mod download")
	downloads := filepath.Join(strings.TrimSpace(root.run(t, "go env GOMODCACHE")), "cache", "download")
	modules := httptest.NewServer(http.FileServer(http.Dir(downloads)))
	t.Cleanup(modules.Close)

	const login = `mount --bind "$0/passwd" /etc/passwd; mount --bind "$0/group" /etc/group; exec setpriv --reuid 4242 --regid 4243 --clear-groups "$@"`
	home := filepath.Join(base, "home")
	return terminal{dir: home, enter: []string{"unshare", "--mount", "sh", "-ec", login, base}, env: []string{
		"PATH=" + os.Getenv("PATH"), "HOME=" + home, "USER=zoe", "XDG_RUNTIME_DIR=" + filepath.Join(home, "run"),
		"LOCPATH=" + base, "LANG=fr_FR.UTF-8", "TZ=America/St_Johns",
		"GOPROXY=" + modules.URL, "GOFLAGS=-trimpath", // so that go install does not compile everything again
		"MAKEFLAGS=.SHELLFLAGS=-c", // make 3.81 of macOS ignores that variable
	}}
}
