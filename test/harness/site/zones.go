package site

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"time"
)

// WriteZones writes a folder for --zones, whose zones each have one offset from UTC.
func WriteZones(dir, version string, offsets map[string]time.Duration) error {
	files := map[string][]byte{"+VERSION": []byte(version)}
	for name, offset := range offsets {
		// RFC 9636: a header whose last two counts are one type and four bytes of names, and then these.
		zone := append([]byte("TZif"), make([]byte, 32)...)
		zone = append(zone, 0, 0, 0, 1, 0, 0, 0, 4)
		zone, err := binary.Append(zone, binary.BigEndian, int32(offset/time.Second))
		if err != nil {
			return err
		}
		files[name] = append(zone, "\x00\x00LMT\x00"...)
	}
	for name, content := range files {
		path := filepath.Join(dir, name)
		if err := os.MkdirAll(filepath.Dir(path), 0o700); err != nil {
			return err
		}
		if err := os.WriteFile(path, content, 0o600); err != nil {
			return err
		}
	}
	return nil
}
