package cli

import (
	"slices"

	"github.com/alecthomas/kong"
)

// repeatedFlags returns the flags that take one value and were typed more than once. Wrappers use
// that to override their defaults, so it is no error.
func repeatedFlags(parsed *kong.Context) (names []string) {
	seen := map[*kong.Flag]bool{}
	for _, p := range parsed.Path {
		if f := p.Flag; f != nil && !p.Resolved && !f.IsCumulative() && !f.IsBool() && !f.IsCounter() {
			if seen[f] && !slices.Contains(names, f.Name) {
				names = append(names, f.Name)
			}
			seen[f] = true
		}
	}
	return names
}
