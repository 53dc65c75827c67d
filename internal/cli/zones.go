package cli

import (
	"archive/zip"
	"fmt"
	"io/fs"
	"os"

	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// useZones makes Belfry read time zones from a zoneinfo.zip or a folder. If
// path is empty, it uses the built-in data.
func useZones(path string) error {
	if path == "" {
		return nil
	}
	info, err := os.Stat(path)
	if err != nil {
		return fmt.Errorf("--zones: %w", err)
	}
	var files fs.FS
	if info.IsDir() {
		files = os.DirFS(path)
	} else {
		archive, err := zip.OpenReader(path)
		if err != nil {
			return fmt.Errorf("--zones: %s is neither a folder nor a zip file: %w", path, err)
		}
		defer func() { _ = archive.Close() }()
		files = &archive.Reader
	}
	data, err := tzdata.Read(files)
	if err != nil {
		return fmt.Errorf("--zones: reading %s: %w", path, err)
	}
	tzdata.Use(data)
	return nil
}
