package cmdutil

import (
	"cmp"
	"runtime"
	"runtime/debug"
	"strings"
)

// version is set by the build of the images (-ldflags -X), which has no repository to
// take it from.
var version string

// unreleased is the version of a build that is no release. It names the next one.
const unreleased = "v0.13.0-dev"

// numbered returns the version for what the go command has recorded. Without a tag, that is
// "(devel)", or v0.0.0 with the time and the hash of the commit.
func numbered(recorded string) string {
	if commit, ok := strings.CutPrefix(recorded, "v0.0.0-"); ok {
		return unreleased + "." + commit
	}
	if recorded == "" || recorded == "(devel)" {
		return unreleased
	}
	return recorded
}

// Versions is the answer of version.
type Versions struct {
	Belfry   string `json:"belfry"`
	Revision string `json:"revision,omitempty"`
	Go       string `json:"go"`
	Platform string `json:"platform"`
}

// CurrentVersion returns the version of this program.
func CurrentVersion() Versions {
	v := Versions{Belfry: unreleased, Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH}
	info, ok := debug.ReadBuildInfo()
	if !ok {
		return v
	}
	v.Belfry = cmp.Or(version, numbered(info.Main.Version))
	for _, s := range info.Settings {
		if s.Key == "vcs.revision" {
			v.Revision = s.Value
		}
	}
	return v
}
