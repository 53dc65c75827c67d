package textfile

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"io"
	"strings"
	"unicode"
	"unicode/utf16"
	"unicode/utf8"
)

// MaxSmall limits the files that Load reads, in bytes. A bundle of all public
// certificate authorities has a tenth of it.
const MaxSmall = 4 << 20

const bom = "\uFEFF"

// Load returns the decoded content of a small file, such as a key or a token.
// open is os.Open. It stops reading at MaxSmall.
func Load[F io.ReadCloser](open func(name string) (F, error), name string) ([]byte, error) {
	data, err := LoadBinary(open, name)
	return Decode(data), err
}

// LoadBinary is Load for a file that may contain any bytes.
func LoadBinary[F io.ReadCloser](open func(name string) (F, error), name string) ([]byte, error) {
	f, err := open(name)
	if err != nil {
		return nil, err
	}
	defer func() { _ = f.Close() }() // only read from
	return Read(f, name, MaxSmall)
}

// Read returns the bytes of r as they are. If there are more than limit, it
// stops reading and returns an error that begins with name.
func Read(r io.Reader, name string, limit int) ([]byte, error) {
	data, err := io.ReadAll(io.LimitReader(r, int64(limit)+1))
	if err == nil && len(data) > limit {
		return nil, fmt.Errorf("%s is longer than the limit of %d MiB", name, limit>>20)
	}
	return data, err
}

// Decode returns data as UTF-8 without byte order marks, with lines that end in
// "\n". It returns data itself if nothing changes. Bytes that are not valid in
// the encoding stay invalid, so that the caller can report them with their line.
//
// A lone "\r" ends a line only if there are more of them than of lone "\n". In
// a file with the line ends of Unix it is a character of its line, as for cron.
func Decode(data []byte) []byte {
	switch {
	case bytes.HasPrefix(data, []byte("\xFF\xFE")):
		data = fromUTF16(data, binary.LittleEndian)
	case bytes.HasPrefix(data, []byte("\xFE\xFF")):
		data = fromUTF16(data, binary.BigEndian)
	}
	if bytes.IndexByte(data, '\r') >= 0 {
		data = replace(data, "\r\r\n", "\r\n") // converted twice
		crlf := bytes.Count(data, []byte("\r\n"))
		data = replace(data, "\r\n", "\n")
		if bytes.Count(data, []byte("\r")) > bytes.Count(data, []byte("\n"))-crlf {
			data = replace(data, "\r", "\n")
		}
	}
	// Files that were concatenated have a mark each.
	return replace(bytes.TrimPrefix(data, []byte(bom)), "\n"+bom, "\n")
}

// replace is bytes.ReplaceAll without the copy if there is nothing to replace.
func replace(data []byte, old, with string) []byte {
	if !bytes.Contains(data, []byte(old)) {
		return data
	}
	return bytes.ReplaceAll(data, []byte(old), []byte(with))
}

// fromUTF16 converts to UTF-8. Half a character becomes a byte that UTF-8 never has.
func fromUTF16(data []byte, order binary.ByteOrder) []byte {
	const invalid = 0xFF
	out := make([]byte, 0, len(data)/2)
	for len(data) >= 2 {
		r := rune(order.Uint16(data))
		data = data[2:]
		if utf16.IsSurrogate(r) {
			if len(data) < 2 {
				return append(out, invalid)
			}
			if r = utf16.DecodeRune(r, rune(order.Uint16(data))); r == utf8.RuneError {
				out = append(out, invalid)
				continue
			}
			data = data[2:]
		}
		out = utf8.AppendRune(out, r)
	}
	if len(data) > 0 {
		out = append(out, invalid)
	}
	return out
}

// NULHint is the hint for a decoded text that contains a NUL.
const NULHint = "the file is probably UTF-16 or UTF-32: save it as UTF-8"

// PastedHint returns a hint about a character of typography in a line with an error,
// since people cannot see how it differs from the one they meant. It returns "" if
// there is none.
func PastedHint(line string) string {
	const furthest = 1024
	for _, r := range line[:min(len(line), furthest)] {
		switch {
		case r == '#':
			return ""
		case strings.ContainsRune("“”„‘’", r):
			return fmt.Sprintf("the line has the typographic quote %c, which is not treated as a quote", r)
		case r > unicode.MaxASCII && (unicode.IsSpace(r) || unicode.Is(unicode.Cf, r)):
			return fmt.Sprintf("the line has a no-break space or an invisible character, U+%04X", r)
		}
	}
	return ""
}
