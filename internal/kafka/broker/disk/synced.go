package disk

import (
	"errors"
	"io/fs"
	"maps"
	"os"
	"path/filepath"

	"golang.org/x/sync/errgroup"
)

// SyncsAtOnce is how many files are synced in parallel. A file system commits its journal once for all of them.
const SyncsAtOnce = 32

// Synced describes the files and folders of kfake, by path, as they were when they
// were last synced to disk.
type Synced map[string]FileState

// FileState changes when a file or a folder is written.
type FileState struct {
	Dir            bool
	size, modified int64
}

// StateOf returns the state of a file.
func StateOf(info fs.FileInfo) FileState {
	return FileState{info.IsDir(), info.Size(), info.ModTime().UnixNano()}
}

// Update calls sync for everything in data that has changed. The broker may add and
// remove files meanwhile.
func (s Synced) Update(data string, sync func(path string) error) error {
	now := Synced{}
	var syncs errgroup.Group
	syncs.SetLimit(SyncsAtOnce)
	err := fs.WalkDir(os.DirFS(data), ".", func(name string, d fs.DirEntry, err error) error {
		var info fs.FileInfo
		if err == nil {
			info, err = d.Info()
		}
		if err == nil && name != CleanFile {
			now[name] = StateOf(info)
			if now[name] != s[name] && filepath.Ext(name) != ".json" { // those are synced before they get their name
				syncs.Go(func() error { return unlessMissing(sync(filepath.Join(data, name))) })
			}
		}
		return unlessMissing(err)
	})
	err = errors.Join(err, syncs.Wait())
	if err == nil {
		clear(s)
		maps.Copy(s, now)
	}
	return err
}
