package tzdata

import (
	"archive/zip"
	"cmp"
	_ "embed" // for the zone data
	"fmt"
	"io"
	"regexp"
	"strings"
	"time"
)

var (
	//go:embed zoneinfo.zip
	builtIn string
	//go:embed previous.zip
	previous string
)

// Data is one release of the time zones.
type Data struct {
	// archive is a zip file with the compiled zones, and with the release in its comment.
	archive string
}

// chosen is the data passed to Use. It is global, like the zones of package
// time, because a job's zone must have the same meaning everywhere in the
// process.
var chosen Data

// BuiltIn returns the data that Belfry includes.
func BuiltIn() Data { return Data{builtIn} }

// InUse returns the data that Load reads.
func InUse() Data { return cmp.Or(chosen, BuiltIn()) }

// Previous returns the data that release 0.12 uses with the settings of this process.
func Previous() Data { return cmp.Or(chosen, Data{previous}) }

// Use replaces the built-in data, or returns to it if d is zero. Call it when
// the program starts, before any other function of this package.
func Use(d Data) { chosen = d }

// Version returns the version of the data in use.
func Version() string { return InUse().Version() }

// Load returns a zone of the data in use.
func Load(name string) (*time.Location, error) { return InUse().Load(name) }

// Spelling returns the name of the zone that differs from name only in case, or in
// spaces for underscores. It returns "" if there is none.
func Spelling(name string) string {
	name = strings.ReplaceAll(strings.TrimSpace(name), " ", "_")
	for _, known := range InUse().Names() {
		if strings.EqualFold(known, name) {
			return known
		}
	}
	return ""
}

// open returns the content of d. The zero Data has no zones.
func (d Data) open() *zip.Reader {
	archive, _ := zip.NewReader(strings.NewReader(d.archive), int64(len(d.archive)))
	return cmp.Or(archive, &zip.Reader{})
}

// Zip returns d as the content of a zoneinfo.zip.
func (d Data) Zip() []byte { return []byte(d.archive) }

// Version returns the release of d, such as 2026f. For data that does not
// contain its release, it returns a digest such as sha256:0123456789ab.
func (d Data) Version() string { return d.open().Comment }

// Names returns the names of all zones, sorted.
func (d Data) Names() (names []string) {
	for _, f := range d.open().File {
		names = append(names, f.Name)
	}
	return names
}

// Load returns the zone with exactly this name. It does not accept Local and
// names that only some hosts have files for: localtime, posixrules, right/UTC.
func (d Data) Load(name string) (*time.Location, error) {
	if name == "UTC" {
		return time.UTC, nil
	}
	archive := d.open()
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
	return nil, fmt.Errorf("there is no time zone %q in the data of %s", name, archive.Comment)
}

// Newer reports whether version is a later release of IANA than other. It is
// false if either is no release, such as a digest.
func Newer(version, other string) bool {
	release := regexp.MustCompile(`^\d{4}[a-z]+`) // distributions append their own revision
	version, other = release.FindString(version), release.FindString(other)
	return other != "" && version > other
}
