package placeholder

import (
	"errors"
	"net/url"
	"strings"
)

// CutOrigin splits an address after its scheme, host and port.
func CutOrigin(address string) (origin, rest string) {
	_, afterScheme, _ := strings.Cut(address, "://")
	end := strings.IndexAny(afterScheme, "/?#")
	if end < 0 {
		return address, ""
	}
	rest = afterScheme[end:]
	return strings.TrimSuffix(address, rest), rest
}

// FillURL fills the path and the query of an address. It fails if a value would lead to another folder.
func FillURL(address string, lookup Lookup) (string, error) {
	const mark = "\x00" // stands before each value; no address contains it
	origin, rest := CutOrigin(address)
	rest = Fill(rest, lookup, func(value string) string { return mark + percent(value) })
	path := rest[:strings.IndexAny(rest+"?", "?#")]
	for segment := range strings.SplitSeq(path, "/") {
		if strings.Contains(segment, mark) && climbs(strings.ReplaceAll(segment, mark, "")) {
			return "", errors.New(`a value in the path is empty, or has "." or ".." as a part, so the call would reach another path`)
		}
	}
	return origin + strings.ReplaceAll(rest, mark, ""), nil
}

// climbs reports whether a segment names its own folder or one above. It looks inside, because
// some servers decode %2F before they resolve a path.
func climbs(segment string) bool {
	decoded, _ := url.PathUnescape(segment) // empty if the segment is malformed
	parts := strings.FieldsFunc(decoded, func(r rune) bool { return r == '/' || r == '\\' })
	for _, part := range parts {
		name, _, _ := strings.Cut(part, ";") // Tomcat drops the rest
		if name == "." || name == ".." {
			return true
		}
	}
	return len(parts) == 0
}
