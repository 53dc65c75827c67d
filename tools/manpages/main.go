// Command manpages writes the manual pages of belfry, one for each command, from the help of
// the command line. The release runs it; see .goreleaser.yaml.
//
//	go run ./tools/manpages DIR
package main

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/cli"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: manpages DIR")
		os.Exit(2)
	}
	if err := write(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "manpages:", err)
		os.Exit(1)
	}
}

// write replaces the pages of belfry in dir.
func write(dir string) error {
	app, err := cli.Model()
	if err != nil {
		return err
	}
	old, _ := filepath.Glob(filepath.Join(dir, "belfry*.1.gz")) // a folder with an odd name has none
	errs := []error{os.MkdirAll(dir, 0o755)}
	for _, path := range old {
		errs = append(errs, os.Remove(path))
	}
	for name, page := range pages(app) {
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		_, err := w.Write(page)
		errs = append(errs, err, w.Close(), os.WriteFile(filepath.Join(dir, name+".1.gz"), packed.Bytes(), 0o644))
	}
	return errors.Join(errs...)
}
