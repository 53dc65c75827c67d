package tzdata

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"slices"
	"strings"
)

// Limits for data that replaces the built-in one, which has 600 zones of at
// most 4 KiB. othersMost limits all files and folders, including those that are
// not zones.
const (
	othersMost  = 10_000
	zoneMost    = 64 << 10
	versionMost = 1 << 20
)

// magic is the beginning of each compiled zone (RFC 9636).
const magic = "TZif"

// other is data that replaces the built-in data.
type other struct {
	version string
	rules   map[string]string // by name
}

// Use makes Load read the zones from a folder, such as /usr/share/zoneinfo, or
// from an opened zoneinfo.zip. It reads all of them at once, so later changes
// of the files have no effect. Call it when the program starts, before any
// other function of this package.
func Use(files fs.FS) error {
	o := &other{rules: map[string]string{}}
	seen := 0
	err := fs.WalkDir(files, ".", func(name string, d fs.DirEntry, err error) error {
		seen++
		switch {
		case err != nil:
			return err
		case seen > othersMost:
			return fmt.Errorf("there are more than %d files", othersMost)
		case d.IsDir():
			return nil
		}
		return o.add(files, name)
	})
	if err != nil {
		return err
	}
	if len(o.rules) == 0 {
		return errors.New("it contains no compiled time zone files")
	}
	if o.version == "" {
		o.version = o.digest()
	}
	chosen = o
	return nil
}

// add reads a file that contains a zone or the version of the data. It ignores
// other files.
func (o *other) add(files fs.FS, name string) error {
	tells := name == "+VERSION" || name == "tzdata.zi"
	info, err := fs.Stat(files, name) // follows links
	if errors.Is(err, fs.ErrNotExist) || hostOnly(name) {
		return nil
	}
	if err != nil {
		return err
	}
	if !info.Mode().IsRegular() || info.Size() > zoneMost && !tells || info.Size() > versionMost {
		return nil
	}
	content, err := fs.ReadFile(files, name)
	if err != nil {
		return err
	}
	switch {
	case tells:
		o.version = versionIn(string(content))
	case strings.HasPrefix(string(content), magic):
		o.rules[name] = string(content)
	}
	return nil
}

// versionIn parses "2025c", or "# version 2025c" in the first line of a
// tzdata.zi.
func versionIn(content string) string {
	first, _, _ := strings.Cut(content, "\n")
	words := strings.Fields(strings.TrimPrefix(first, "# version"))
	if len(words) != 1 || len(words[0]) > len("2025c-64-gabcdef0-dirty") {
		return ""
	}
	return words[0]
}

// digest returns a hash that identifies data without a version.
func (o *other) digest() string {
	sum := sha256.New()
	for _, name := range slices.Sorted(maps.Keys(o.rules)) {
		_, _ = fmt.Fprintf(sum, "%s %d\n%s", name, len(o.rules[name]), o.rules[name])
	}
	return fmt.Sprintf("sha256:%x", sum.Sum(nil)[:6])
}
