package listing

import "embed"

// Templates has the HTML of the parts.
//
//go:embed templates/*.html
var Templates embed.FS
