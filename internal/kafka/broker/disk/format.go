package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
)

// Format is the format of the data folders that this release writes. Raise it
// if earlier releases would misread the folder: kfake's files, the journal, or
// the records in the topics. Then convert lower formats in StampFormat.
const Format = 1

// FormatFile is the file in the data folder that contains its format. A folder
// without it has format 1.
const FormatFile = "FORMAT"

// ErrLaterFormat means that a later release has written the data folder.
var ErrLaterFormat = errors.New("the data folder was written by a later release of Belfry")

// ErrNoFormat means that FormatFile is damaged.
var ErrNoFormat = errors.New("must contain the format of the data folder")

// IsDataFolder reports whether dir is the data folder of a broker.
func IsDataFolder(dir string) bool { return CheckFormat(dir) == nil }

// CheckFormat returns nil if this release can read the folder, and
// fs.ErrNotExist if the folder does not state its format. It changes nothing.
func CheckFormat(dir string) error {
	text, err := readShort(filepath.Join(dir, FormatFile))
	if err != nil {
		return err
	}
	have, err := strconv.Atoi(text)
	switch {
	case err != nil || have < 1:
		return fmt.Errorf("%w, such as %d, but contains %.20q", ErrNoFormat, Format, text)
	case have > Format:
		return fmt.Errorf("%w: %s has format %d, and this release reads up to %d; "+
			"start the later release, restore a backup, or choose another folder with --dir", ErrLaterFormat, dir, have, Format)
	}
	return nil
}

// StampFormat checks the format of a folder, and writes it if it is missing or
// damaged. The caller must hold the folder's lock.
func StampFormat(dir string) error {
	err := CheckFormat(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, ErrNoFormat) {
		return Replace(filepath.Join(dir, FormatFile), fmt.Appendf(nil, "%d\n", Format))
	}
	return err
}
