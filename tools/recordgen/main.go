// Command recordgen writes the code that follows from the struct tags of Belfry's records: the checks of their bounds,
// and the copying, packing and clearing of a job's state. Run it with "make generate".
//
// docs/internals/changes.md describes the tags. The code is generated because it runs for each record and each job, where
// reflection would take several times as long.
package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"golang.org/x/tools/go/packages"
)

const core = "github.com/belfry-cron/belfry/internal/core/"

func main() {
	files, err := generate(nil)
	for path, text := range files {
		err = errors.Join(err, os.WriteFile(path, text, 0o600))
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// generate returns the generated files by their paths. overlay replaces source files.
func generate(overlay map[string][]byte) (map[string][]byte, error) {
	// Type errors are ignored, because stale generated code causes them.
	config := packages.Config{Mode: packages.NeedName | packages.NeedFiles | packages.NeedTypes | packages.NeedSyntax, Overlay: overlay}
	loaded, err := packages.Load(&config, core+"...")
	if err != nil {
		return nil, fmt.Errorf("loading the packages: %w", err)
	}
	byName := map[string]*packages.Package{}
	for _, p := range loaded {
		byName[p.Name] = p
	}
	files := map[string][]byte{}
	for _, target := range []struct {
		pkg, name string
		write     func(*file)
	}{
		{"topic", "bounds_gen.go", writeBounds},
		{"jobstate", "state_gen.go", writeState},
		{"store", "pack_gen.go", writePacking},
	} {
		f := &file{packages: byName, pkg: target.pkg, declared: map[string]bool{}}
		target.write(f)
		path := filepath.Join(byName[target.pkg].Dir, target.name)
		text, failed := f.finish(path)
		files[path], err = text, errors.Join(err, failed)
	}
	if err != nil {
		return nil, err
	}
	return files, nil
}
