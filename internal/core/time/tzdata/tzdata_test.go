package tzdata

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"
)

// TestLoadIgnoresTheHost sets ZONEINFO to other data.
func TestLoadIgnoresTheHost(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.MkdirAll(filepath.Join(dir, "Europe"), 0o700))
	wrong, err := os.ReadFile("/usr/share/zoneinfo/Asia/Tokyo")
	if err == nil {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "Europe/Berlin"), wrong, 0o600))
		require.NoError(t, os.WriteFile(filepath.Join(dir, "Mine"), wrong, 0o600))
	}
	t.Setenv("ZONEINFO", dir)
	berlin, err := Load("Europe/Berlin")
	require.NoError(t, err)
	require.Equal(t, "Europe/Berlin", berlin.String())
	for month, want := range map[time.Month]int{time.January: 3600, time.July: 7200} {
		_, offset := time.Date(2026, month, 1, 0, 0, 0, 0, time.UTC).In(berlin).Zone()
		require.Equal(t, want, offset)
	}
	_, err = Load("Mine")
	require.Error(t, err)
}

// TestUse checks that other data is read with its version, and that other files
// are ignored.
func TestUse(t *testing.T) {
	t.Cleanup(func() { Use(Data{}) })
	tokyo, err := zone("Asia/Tokyo")
	require.NoError(t, err)
	files := fstest.MapFS{}
	for name, content := range map[string]string{
		"Europe/Berlin": tokyo, "localtime": tokyo, "posixrules": tokyo, "right/Europe/Berlin": tokyo,
		"posix/Europe/Berlin": tokyo, "zone.tab": "DE Europe/Berlin", "Big": magic + strings.Repeat("x", maxZone),
	} {
		files[name] = &fstest.MapFile{Data: []byte(content)}
	}
	require.NoError(t, use(files))
	require.Regexp(t, "^sha256:[0-9a-f]{12}$", Version())
	digest := Version()
	berlin, err := Load("Europe/Berlin")
	require.NoError(t, err)
	_, offset := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).In(berlin).Zone()
	require.Equal(t, 9*3600, offset)
	for _, name := range []string{"Asia/Tokyo", "localtime", "posixrules", "right/Europe/Berlin", "posix/Europe/Berlin", "./Europe/Berlin", "Europe//Berlin", "zone.tab", "Big", "Local", ""} {
		_, err := Load(name)
		require.ErrorContains(t, err, "there is no time zone", name)
	}

	for content, want := range map[string]string{
		"# version 2025b\nR x\n": "2025b", "2024a\n": "2024a", "two words": "", strings.Repeat("x", 100): "",
	} {
		files["tzdata.zi"] = &fstest.MapFile{Data: []byte(content)}
		require.NoError(t, use(files))
		if want == "" {
			want = digest
		}
		require.Equal(t, want, Version())
	}
	require.NoError(t, use(fstest.MapFS{"Etc/Here": {Data: []byte(tokyo)}}))
	require.NotEqual(t, digest, Version())

	before := Version()
	require.ErrorContains(t, use(fstest.MapFS{"a": {Data: []byte("text")}}), "it contains no compiled time zone files")
	many := fstest.MapFS{}
	for i := range maxFiles {
		many[fmt.Sprint(i)] = &fstest.MapFile{Data: []byte(tokyo)}
	}
	require.ErrorContains(t, use(many), "more than 10000 files")
	require.Equal(t, before, Version())
}

// zone returns the compiled form of a built-in zone.
func zone(name string) (string, error) {
	rules, err := fs.ReadFile(BuiltIn().open(), name)
	return string(rules), err
}

// TestUseTakesAnArchive checks that the built-in archive has the same meaning
// when it is passed to Use.
func TestUseTakesAnArchive(t *testing.T) {
	t.Cleanup(func() { Use(Data{}) })
	require.NoError(t, use(BuiltIn().open()))
	require.Greater(t, len(InUse().Names()), 500)
	require.Equal(t, BuiltIn().Version(), Version())
	_, err := Load("America/Argentina/Buenos_Aires")
	require.NoError(t, err)
}

// TestNamesAreThoseOfTheData checks that paths are not accepted as names.
func TestNamesAreThoseOfTheData(t *testing.T) {
	for _, name := range []string{
		"", "Local", "localtime", "posixrules", "right/UTC", "posix/UTC", "./UTC", "Europe//Berlin", "Europe/../UTC",
		"/usr/share/zoneinfo/UTC", "europe/berlin", "utc", "Europe/", "Europe", `Europe\Berlin`,
	} {
		_, err := Load(name)
		require.Error(t, err, name)
	}
	for _, name := range []string{"UTC", "Etc/UTC", "EST5EDT", "America/Argentina/Buenos_Aires"} {
		_, err := Load(name)
		require.NoError(t, err, name)
	}
}

func use(files fs.FS) error {
	d, err := Read(files)
	if err == nil {
		Use(d)
	}
	return err
}

func TestNewer(t *testing.T) {
	require.True(t, Newer("2027a", "2026f"))
	require.True(t, Newer("2026g-rearguard", "2026f"))
	require.True(t, Newer("2026za", "2026z"))
	require.False(t, Newer("2026f-3-gabcdef0", "2026f"))
	require.False(t, Newer("2026c", "2026f"))
	require.False(t, Newer("sha256:0123456789ab", "2026f"))
	require.False(t, Newer("2026f", "sha256:0123456789ab"))
}

// TestStoredZonesStillExist checks that an update has removed no zone that a stored job may have.
func TestStoredZonesStillExist(t *testing.T) {
	require.Subset(t, BuiltIn().Names(), Previous().Names())
}
