package tzdata

import (
	"archive/zip"
	_ "embed" // for the zone data
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"
)

// carried is the IANA release in zoneinfo.zip.
const carried = "2025c"

//go:embed zoneinfo.zip
var data string

// chosen is the data passed to Use, or nil. It is global, like the zones of
// package time, because a job's zone must have the same meaning everywhere in
// the process.
var chosen *other

// Version returns the release of the data that Load reads. For data that does
// not contain its release, it returns a digest such as sha256:0123456789ab.
func Version() string {
	if chosen != nil {
		return chosen.version
	}
	return carried
}

// hostOnly reports whether a name refers to a file that differs between hosts.
func hostOnly(name string) bool {
	first, _, _ := strings.Cut(name, "/")
	switch first {
	case "Local", "localtime", "posixrules", "right", "posix":
		return true
	}
	return false
}

// Load returns the zone with exactly this name in the IANA data. It does not
// accept Local and names that only some hosts have files for: localtime,
// posixrules, right/UTC.
func Load(name string) (*time.Location, error) {
	if name == "UTC" {
		return time.UTC, nil
	}
	if chosen != nil {
		rules, ok := chosen.rules[name]
		if !ok {
			return nil, fmt.Errorf("there is no time zone %q in the data of %s", name, chosen.version)
		}
		return time.LoadLocationFromTZData(name, []byte(rules))
	}
	archive, err := zip.NewReader(strings.NewReader(data), int64(len(data)))
	if err != nil {
		return nil, fmt.Errorf("opening the time zones: %w", err)
	}
	for _, f := range archive.File {
		if f.Name != name {
			continue
		}
		r, err := f.Open()
		if err != nil {
			return nil, fmt.Errorf("opening time zone %s: %w", name, err)
		}
		rules, err := io.ReadAll(r)
		if err != nil {
			return nil, fmt.Errorf("reading time zone %s: %w", name, err)
		}
		return time.LoadLocationFromTZData(name, rules)
	}
	return nil, fmt.Errorf("there is no time zone %q in the IANA data of %s", name, carried)
}

// Spelling returns the name of the zone that differs from name only in case, or in
// blanks for underscores. It returns "" if there is none.
func Spelling(name string) string {
	name = strings.ReplaceAll(strings.TrimSpace(name), " ", "_")
	if chosen != nil {
		for _, known := range slices.Sorted(maps.Keys(chosen.rules)) {
			if strings.EqualFold(known, name) {
				return known
			}
		}
		return ""
	}
	archive, err := zip.NewReader(strings.NewReader(data), int64(len(data)))
	if err != nil {
		return ""
	}
	for _, f := range archive.File {
		if strings.EqualFold(f.Name, name) {
			return f.Name
		}
	}
	return ""
}
