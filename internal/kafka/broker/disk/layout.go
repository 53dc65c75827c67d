package disk

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
)

// DataIn returns kfake's folder within a data folder.
func DataIn(dir string) string { return filepath.Join(dir, "kafka") }

// SalvagingIn returns the data folder in which Salvage works.
func SalvagingIn(dir string) string { return filepath.Join(dir, "salvaging") }

// RecoverSalvage moves complete salvaged data into its place, if the damaged data has left it.
func RecoverSalvage(dir string) error {
	work := SalvagingIn(dir)
	if Exists(DataIn(dir)) || !Exists(filepath.Join(DataIn(work), CleanFile)) {
		return nil
	}
	if err := os.Rename(DataIn(work), DataIn(dir)); err != nil {
		return err
	}
	return errors.Join(SyncPath(dir), os.RemoveAll(work))
}

// CheckFolder returns an error that wraps fs.ErrNotExist unless a broker has used dir.
func CheckFolder(dir string) error {
	if !Exists(DataIn(dir)) && !Exists(SalvagingIn(dir)) {
		return fmt.Errorf("%s is not a data folder of \"belfry up\": %w", dir, fs.ErrNotExist)
	}
	return nil
}

// ErrDamaged means that the data folder has damage that no crash explains.
var ErrDamaged = errors.New("the data folder is damaged")

// FileOf returns the Damage.File of a path within data.
func FileOf(name string) string { return filepath.Join(DataIn(""), name) }

// MetaFile names the version of kfake's files. NewMeta is its content in a new folder.
const (
	MetaFile = "meta.json"
	NewMeta  = `{"version":1,"cluster_id":"` + ClusterID + `"}`
)

// ClusterID is what the embedded broker calls its cluster.
const ClusterID = "kfake"

// MaxSizeFile contains the limit of a data folder, as one entry in the format of a state log.
const MaxSizeFile = "max-size"

// MaxSizeOf returns the stored limit of a data folder in bytes, or 0.
func MaxSizeOf(dir string) (stored int64) {
	if raw, err := os.ReadFile(filepath.Join(dir, MaxSizeFile)); err == nil {
		ReadEntry(raw, &stored) // a damaged file counts as none
	}
	return stored
}
