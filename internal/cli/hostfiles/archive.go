package hostfiles

import (
	"archive/tar"
	"bufio"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"path"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/importer"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// Archive is an importer.Tree in memory, by path.
type Archive map[string]*node

type node struct {
	mode     fs.FileMode
	owner    int
	target   string
	data     []byte
	children []string
	// An archive keeps the errors, so that the import can list what was unreadable on the host.
	statError, readError string
	stated, listed       bool // by a Folder
}

// The PAX records that hold a node's errors.
const (
	statRecord = "BELFRY.stat_error"
	readRecord = "BELFRY.read_error"
)

// add returns the node at a path. A new one is a folder.
func (a Archive) add(name string) *node {
	if a[name] == nil {
		a[name] = &node{mode: fs.ModeDir | 0o755}
		if name != "/" {
			parent := a.add(path.Dir(name))
			parent.children = append(parent.children, path.Base(name))
		}
	}
	return a[name]
}

// Stat implements importer.Tree.
func (a Archive) Stat(name string) (importer.Info, error) {
	switch n := a[name]; {
	case n == nil:
		return importer.Info{}, fs.ErrNotExist
	case n.statError != "":
		return importer.Info{}, errors.New(n.statError)
	default:
		return importer.Info{Mode: n.mode, Owner: n.owner, Target: n.target}, nil
	}
}

func (a Archive) open(name string) (*node, error) {
	switch n := a[name]; {
	case n == nil:
		return nil, fs.ErrNotExist
	case n.readError != "":
		return nil, errors.New(n.readError)
	default:
		return n, nil
	}
}

// List implements importer.Tree.
func (a Archive) List(name string) ([]string, error) {
	n, err := a.open(name)
	if err != nil {
		return nil, err
	}
	return slices.Sorted(slices.Values(n.children)), nil
}

// Read implements importer.Tree.
func (a Archive) Read(name string) ([]byte, error) {
	n, err := a.open(name)
	if err != nil {
		return nil, err
	}
	if !n.mode.IsRegular() {
		return nil, errors.New("not a regular file")
	}
	return n.data, nil
}

// Pack writes the archive as a tar file with gzip, whose checksum shows if a copy is cut.
func (a Archive) Pack(to io.Writer) error {
	zipped := gzip.NewWriter(to)
	w := tar.NewWriter(zipped)
	for _, name := range slices.Sorted(maps.Keys(a)) {
		n := a[name]
		h := &tar.Header{Name: "." + name, Mode: int64(n.mode.Perm()), Uid: n.owner, Size: int64(len(n.data)), Linkname: n.target}
		if n.statError+n.readError != "" {
			h.PAXRecords = map[string]string{statRecord: n.statError, readRecord: n.readError}
		}
		switch {
		case n.mode.IsDir():
			h.Typeflag = tar.TypeDir
		case n.target != "":
			h.Typeflag = tar.TypeSymlink
		case !n.mode.IsRegular():
			h.Typeflag = tar.TypeFifo
		}
		if err := w.WriteHeader(h); err != nil {
			return err
		}
		if _, err := w.Write(n.data); err != nil {
			return err
		}
	}
	return errors.Join(w.Close(), zipped.Close())
}

// Unpack reads a tar file, with or without gzip.
func Unpack(from io.Reader) (a Archive, err error) {
	const maxPath = 4096
	buffered := bufio.NewReader(from)
	limited := &io.LimitedReader{R: buffered, N: jobfile.MaxBytes}
	if magic, _ := buffered.Peek(2); string(magic) == "\x1f\x8b" {
		limited.R, err = gzip.NewReader(buffered)
	}
	a = Archive{}
	for r, size := tar.NewReader(limited), int64(0); err == nil; {
		var h *tar.Header
		if h, err = r.Next(); err == nil {
			size += min(h.Size, jobfile.MaxBytes+1) // a sparse file is larger than its part of the archive
		}
		switch {
		case limited.N == 0 || size > jobfile.MaxBytes || len(a) > jobfile.MaxFiles || err == nil && len(h.Name)+len(h.Linkname) > maxPath:
			return nil, fmt.Errorf("the archive has more than %d files or %d MiB, or too long a path; \"belfry import --pack\" packs only what is needed", jobfile.MaxFiles, jobfile.MaxBytes>>20)
		case errors.Is(err, io.EOF):
			if _, err = io.Copy(io.Discard, limited); err == nil { // gzip's checksum comes last
				return a, nil
			}
		case err == nil:
			err = a.unpack(h, r)
		}
	}
	return nil, fmt.Errorf("the file is truncated or not a tar archive (%w); copy it again", err)
}

func (a Archive) unpack(h *tar.Header, from io.Reader) (err error) {
	n := a.add(path.Clean("/" + h.Name))
	n.mode, n.owner, n.statError, n.readError = h.FileInfo().Mode(), h.Uid, h.PAXRecords[statRecord], h.PAXRecords[readRecord]
	switch h.Typeflag {
	case tar.TypeSymlink:
		n.target = h.Linkname
	case tar.TypeLink:
		n.data, err = a.Read(path.Clean("/" + h.Linkname))
		n.readError, err = reason(err), nil
	default:
		n.data, err = io.ReadAll(from)
	}
	return err
}
