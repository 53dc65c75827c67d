package tzdata

import (
	"archive/zip"
	"cmp"
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"slices"
	"strings"
)

// Limits for data that replaces the built-in one, which has 600 zones of at
// most 4 KiB. maxFiles limits all files and folders, including those that are
// not zones.
const (
	maxFiles   = 10_000
	maxZone    = 64 << 10
	maxVersion = len("2025c-64-gabcdef0-dirty")
)

// magic is the beginning of each compiled zone (RFC 9636).
const magic = "TZif"

// Read reads the zones of a folder, such as /usr/share/zoneinfo, or of an opened
// zoneinfo.zip. It reads all of them at once, so later changes of the files have
// no effect. It ignores files that are no zones.
func Read(files fs.FS) (Data, error) {
	zones := map[string]string{}
	seen := 0
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		seen++
		switch {
		case err != nil:
			return err
		case seen > maxFiles:
			return fmt.Errorf("there are more than %d files", maxFiles)
		case d.IsDir() && hostOnly(name):
			return fs.SkipDir
		case d.IsDir(), hostOnly(name):
			return nil
		}
		rules, err := readZone(files, name)
		if rules != "" {
			zones[name] = rules
		}
		return err
	})
	if err != nil {
		return Data{}, err
	}
	if len(zones) == 0 {
		return Data{}, errors.New("it contains no compiled time zone files")
	}
	return pack(zones, cmp.Or(VersionOf(files), digest(zones)))
}

// hostOnly reports whether a name refers to a file that differs between hosts.
func hostOnly(name string) bool {
	first, _, _ := strings.Cut(name, "/")
	return slices.Contains([]string{"Local", "localtime", "posixrules", "right", "posix"}, first)
}

// readZone returns the content of a compiled zone, or "" for any other file.
func readZone(files fs.FS, name string) (string, error) {
	info, err := fs.Stat(files, name) // follows links
	switch {
	case errors.Is(err, fs.ErrNotExist):
		return "", nil
	case err != nil:
		return "", err
	case !info.Mode().IsRegular(), info.Size() > maxZone:
		return "", nil
	}
	content, err := fs.ReadFile(files, name)
	if !strings.HasPrefix(string(content), magic) {
		return "", err
	}
	return string(content), err
}

// VersionOf returns the release of the zones that Read would read, or "" if they do not say it. Linux has it in the
// first line of tzdata.zi, and macOS in +VERSION.
func VersionOf(files fs.FS) string {
	version := cmp.Or(firstLine(files, "tzdata.zi"), firstLine(files, "+VERSION"))
	if archive, isZip := files.(*zip.Reader); isZip {
		version = cmp.Or(version, archive.Comment)
	}
	words := strings.Fields(strings.TrimPrefix(version, "# version"))
	if len(words) != 1 || len(words[0]) > maxVersion {
		return ""
	}
	return words[0]
}

// firstLine returns the beginning of a file up to its first line break, or "" if it cannot be read.
func firstLine(files fs.FS, name string) string {
	const longest = 200
	f, err := files.Open(name)
	if err != nil {
		return ""
	}
	defer func() { _ = f.Close() }()
	start, _ := io.ReadAll(io.LimitReader(f, longest))
	line, _, _ := strings.Cut(string(start), "\n")
	return line
}

// digest returns a hash that identifies data without a version.
func digest(zones map[string]string) string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		_, _ = fmt.Fprintf(sum, "%s %d\n%s", name, len(zones[name]), zones[name])
	}
	return fmt.Sprintf("sha256:%x", sum.Sum(nil)[:6])
}

// pack returns the Data of compiled zones. The same zones always give the same bytes.
func pack(zones map[string]string, version string) (Data, error) {
	var archive strings.Builder
	w := zip.NewWriter(&archive)
	for _, name := range slices.Sorted(maps.Keys(zones)) {
		f, err := w.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Store})
		if err != nil {
			return Data{}, err
		}
		if _, err := io.WriteString(f, zones[name]); err != nil {
			return Data{}, err
		}
	}
	err := errors.Join(w.SetComment(version), w.Close())
	return Data{archive.String()}, err
}
