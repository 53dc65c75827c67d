package broker

import (
	"errors"
	"fmt"
	"io/fs"
	"path/filepath"
	"strconv"
)

// format is the format of the data folders that this release writes. Raise it
// if earlier releases would misread the folder: kfake's files, the journal, or
// the records in the topics. Then convert lower formats in stampFormat.
const format = 1

// formatFile is the file in the data folder that contains its format. A folder
// without it has format 1.
const formatFile = "FORMAT"

// errLaterFormat means that a later release has written the data folder.
var errLaterFormat = errors.New("the data folder was written by a later release of Belfry")

// errNoFormat means that formatFile is damaged.
var errNoFormat = errors.New("must contain the format of the data folder")

// IsDataFolder reports whether dir is the data folder of a broker.
func IsDataFolder(dir string) bool { return checkFormat(dir) == nil }

// checkFormat returns nil if this release can read the folder, and
// fs.ErrNotExist if the folder does not state its format. It changes nothing.
func checkFormat(dir string) error {
	text, err := readShort(filepath.Join(dir, formatFile))
	if err != nil {
		return err
	}
	have, err := strconv.Atoi(text)
	switch {
	case err != nil || have < 1:
		return fmt.Errorf("%w, such as %d, but contains %.20q", errNoFormat, format, text)
	case have > format:
		return fmt.Errorf("%w: %s has format %d, and this release reads up to %d; "+
			"start the later release, restore a backup, or choose another folder with --dir", errLaterFormat, dir, have, format)
	}
	return nil
}

// stampFormat checks the format of a folder, and writes it if it is missing or
// damaged. The caller must hold the folder's lock.
func stampFormat(dir string) error {
	err := checkFormat(dir)
	if errors.Is(err, fs.ErrNotExist) || errors.Is(err, errNoFormat) {
		return replace(filepath.Join(dir, formatFile), fmt.Appendf(nil, "%d\n", format))
	}
	return err
}
