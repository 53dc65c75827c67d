package terminal

import (
	"strings"
	"unicode/utf8"

	"golang.org/x/text/encoding/charmap"
)

// Text returns output as valid UTF-8. Output that is mostly ASCII, and has neither a NUL nor a longer UTF-8 character, is read as Windows-1252,
// which is what programs in an old Western locale print. In other output, invalid bytes are replaced.
func Text(output []byte) string {
	valid := strings.ToValidUTF8(string(output), "")
	if len(valid) == len(output) {
		return valid
	}
	otherEncoding := strings.ContainsFunc(valid, func(c rune) bool { return c == 0 || c >= utf8.RuneSelf })
	mostlyASCII := 2*len(valid) > len(output)
	if otherEncoding || !mostlyASCII {
		return strings.ToValidUTF8(string(output), string(utf8.RuneError))
	}
	text := make([]rune, len(output))
	for i, b := range output {
		text[i] = charmap.Windows1252.DecodeByte(b)
	}
	return string(text)
}
