package tzdata

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

const hostFolder = "/usr/share/zoneinfo"

// TestDataIsCurrent fails if the Go toolchain or the host has a later release. The suite outdated asks for the newest one.
func TestDataIsCurrent(t *testing.T) {
	ours := BuiltIn().Version()
	require.Regexp(t, `^\d{4}[a-z]+$`, ours)
	root, err := exec.CommandContext(t.Context(), "go", "env", "GOROOT").Output()
	require.NoError(t, err)

	t.Run("Go", func(t *testing.T) {
		script, err := os.ReadFile(filepath.Join(strings.TrimSpace(string(root)), "lib/time/update.bash"))
		if os.IsNotExist(err) {
			t.Skipf("THE AGE OF THE DATA IS NOT COMPARED WITH GO'S: %v", err)
		}
		require.NoError(t, err)
		found := regexp.MustCompile(`(?m)^DATA=(\d{4}[a-z]+)$`).FindStringSubmatch(string(script))
		require.NotNil(t, found, "Go no longer names its release in this script")
		require.False(t, Newer(found[1], ours), "Go has the time zone data %s, and Belfry %s. Run: make update-zones", found[1], ours)
	})
	t.Run("host", func(t *testing.T) {
		host := VersionOf(os.DirFS(hostFolder))
		if host == "" {
			t.Skip("THE AGE OF THE DATA IS NOT COMPARED WITH THE HOST'S: install tzdata")
		}
		require.False(t, Newer(host, ours), "The host has the time zone data %s, and Belfry %s. Run: make update-zones", host, ours)
	})
}

// TestZonesAgreeWithTheHost compares all zones with another build of the same release.
func TestZonesAgreeWithTheHost(t *testing.T) {
	if version := VersionOf(os.DirFS(hostFolder)); version != BuiltIn().Version() {
		t.Skipf("THE ZONES ARE NOT COMPARED: the host has the release %q", version)
	}
	host, err := Read(os.DirFS(hostFolder))
	require.NoError(t, err)
	for _, name := range host.Names() {
		ours, err := BuiltIn().Load(name)
		require.NoError(t, err)
		theirs, err := host.Load(name)
		require.NoError(t, err)
		for at := time.Date(2025, 1, 1, 0, 0, 0, 0, time.UTC); at.Year() < 2032; at = at.Add(11 * time.Hour) {
			_, want := at.In(theirs).Zone()
			_, got := at.In(ours).Zone()
			if got != want {
				require.Equal(t, want, got, "%s at %s", name, at)
			}
		}
	}
}
