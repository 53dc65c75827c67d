package textfile_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

func TestDecode(t *testing.T) {
	for name, c := range map[string]struct{ data, want string }{
		"clean":               {"a\nü\n", "a\nü\n"},
		"BOM":                 {"\uFEFFa\n", "a\n"},
		"concatenated":        {"\uFEFFa\r\n\uFEFFb\r\n", "a\nb\n"},
		"CRLF twice":          {"a\r\r\nb\r\r\n", "a\nb\n"},
		"CR":                  {"a\rb\r", "a\nb\n"},
		"CR and a last CRLF":  {"a\rb\r\n", "a\nb\n"},
		"CR inside a command": {"tr -d '\r'\n", "tr -d '\r'\n"},
		"UTF-16LE":            {"\xFF\xFEa\x00\xFC\x00\x3D\xD8\x00\xDE\r\x00\n\x00", "aü😀\n"},
		"UTF-16BE":            {"\xFE\xFF\x00a\x00\xFC\xD8\x3D\xDE\x00\x00\n", "aü😀\n"},
		"half a pair":         {"\xFF\xFE\x3D\xD8a\x00", "\xFFa"},
		"UTF-16 cut off":      {"\xFF\xFEa\x00b", "a\xFF"},
		"Latin-1":             {"\xFC\n", "\xFC\n"},
	} {
		require.Equal(t, c.want, string(textfile.Decode([]byte(c.data))), name)
	}
}

func TestLoad(t *testing.T) {
	name := filepath.Join(t.TempDir(), "token")
	require.NoError(t, os.WriteFile(name, []byte("\xFF\xFEt\x00\r\x00\n\x00"), 0o600))
	data, err := textfile.Load(os.Open, name)
	require.NoError(t, err)
	require.Equal(t, "t\n", string(data))

	require.NoError(t, os.Truncate(name, 1<<36))
	_, err = textfile.Load(os.Open, name)
	require.EqualError(t, err, name+" is longer than the limit of 4 MiB")
}
