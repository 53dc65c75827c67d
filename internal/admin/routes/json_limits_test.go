package routes

import (
	"bytes"
	"io"
	"strings"
	"testing"
	"testing/iotest"

	"github.com/stretchr/testify/require"
)

func TestReadAtAndBeyondEachLimit(t *testing.T) {
	limits := JSONLimits{Bytes: 3000, ItemBytes: 1000, Items: 4, Values: 70}
	text := func(n int) string { return `"` + strings.Repeat("x", n-2) + `"` }
	nested := func(n int) string { return strings.Repeat("[", n) + strings.Repeat("]", n) }
	list := func(items ...string) string { return "[" + strings.Join(items, ",") + "]" }
	four := "[0,0,0,0]"
	sixteen := list(four, four, four, four)
	for input, want := range map[string]string{
		"":                                       "",
		`{"a":[1,2,3,4],"b":[1,2,3,4]}`:          "",
		`["[[,,,,,\",,,,\\",0]`:                  "",
		`["\\",0,0,0,0]`:                         "has an array or object with more than 4 entries",
		`{"a":0,"b":0,"c":0,"d":0,"e":0}`:        "has an array or object with more than 4 entries",
		nested(MaxJSONDepth):                     "",
		nested(MaxJSONDepth + 1):                 "is nested more than 64 levels deep",
		list(sixteen, sixteen, sixteen):          "",
		list(sixteen, sixteen, sixteen, sixteen): "has more than 70 values",
		list(text(1000), "0"):                    "",
		list(text(1001), "0"):                    "has an entry that is longer than 1000 bytes",
		list(list(list(text(600), text(600)))):   "has an entry that is longer than 1000 bytes",
		list(text(999), text(999), text(998)):    "",
		list(text(999), text(999), text(999)):    "is longer than 3000 bytes",
	} {
		for _, r := range []io.Reader{strings.NewReader(input), iotest.OneByteReader(strings.NewReader(input))} {
			chunks, err := ReadJSON(r, limits)
			if want != "" {
				require.EqualError(t, err, want, "%.40s", input)
				continue
			}
			require.NoError(t, err, "%.40s", input)
			require.Equal(t, input, string(bytes.Join(chunks, nil)))
		}
	}
}
