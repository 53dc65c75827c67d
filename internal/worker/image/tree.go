package image

import (
	"archive/tar"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"path"
	"slices"
	"strings"

	v1 "github.com/google/go-containerregistry/pkg/v1"
)

const (
	// A layer deletes NAME with an entry .wh.NAME, and all that a folder had with opaque.
	whiteout = ".wh."
	opaque   = ".wh..wh..opq"

	// maxPath and maxSymlinks are the limits of Linux for one path.
	maxPath     = 4096
	maxSymlinks = 40
	// maxMetadata limits the memory for the entries of all layers, in bytes. Each counts with
	// entryCost, its names and its attributes.
	maxMetadata = 1 << 30
	entryCost   = 512
)

// tree is the file system that results from applying layers, the lowest first. Its folders are in
// memory, and the contents of its files in a spool file. The library's mutate.Extract goes from
// the top down, and so cannot follow hard or symbolic links into lower layers.
type tree struct {
	root                *inode
	spool               *os.File
	spooled, spoolLimit int64 // bytes
	metadata            int   // bytes
}

// inode is a file, a folder or a link. Hard links are several names for one inode.
type inode struct {
	header   *tar.Header
	offset   int64             // of the content in the spool
	children map[string]*inode // nil unless it is a folder
	written  string            // the name under which writeTar has written it
}

func newTree(spool *os.File, spoolLimit int64) *tree {
	return &tree{root: newFolder(), spool: spool, spoolLimit: spoolLimit}
}

// newFolder returns a folder that no layer describes.
func newFolder() *inode {
	return &inode{header: &tar.Header{Typeflag: tar.TypeDir, Mode: 0o755}, children: map[string]*inode{}}
}

// apply applies a layer. Its whiteouts only delete from lower layers, wherever they stand in it,
// so its other entries are added after them.
func (t *tree) apply(layer v1.Layer) error {
	r, err := layer.Uncompressed()
	if err != nil {
		return err
	}
	defer func() { _ = r.Close() }()
	var added []*inode
	for archive := tar.NewReader(r); ; {
		n, err := t.read(archive)
		if errors.Is(err, io.EOF) {
			break
		}
		if err != nil {
			return err
		}
		if dir, name := path.Split(n.header.Name); strings.HasPrefix(name, whiteout) {
			t.remove(dir, name)
		} else if n.header.Typeflag != tar.TypeXGlobalHeader {
			added = append(added, n)
		}
	}
	if _, err := io.Copy(io.Discard, r); err != nil { // the digest is checked at the end
		return err
	}
	for _, n := range added {
		if err := t.add(n); err != nil {
			return fmt.Errorf("%q: %w", n.header.Name, err)
		}
	}
	return nil
}

// read returns the next entry of a layer, and copies its content to the spool.
func (t *tree) read(archive *tar.Reader) (*inode, error) {
	h, err := archive.Next()
	if err != nil {
		return nil, err
	}
	if max(len(h.Name), len(h.Linkname)) > maxPath {
		return nil, fmt.Errorf("a path is longer than %d bytes", maxPath)
	}
	cost := len(h.Name) + len(h.Linkname) + len(h.Uname) + len(h.Gname)
	for key, value := range h.PAXRecords {
		cost += len(key) + len(value)
	}
	if err := t.count(cost); err != nil {
		return nil, err
	}
	if h.Size > t.spoolLimit-t.spooled {
		return nil, fmt.Errorf("the layers hold more than %d bytes, which is twice --image-cache", t.spoolLimit)
	}
	n := &inode{header: h, offset: t.spooled}
	if h.Size, err = io.Copy(t.spool, io.LimitReader(archive, h.Size)); err != nil {
		return nil, err
	}
	t.spooled += h.Size
	h.Name = clean(h.Name)
	if h.Typeflag == tar.TypeGNUSparse { // the reader has filled the holes
		h.Typeflag = tar.TypeReg
	}
	return n, nil
}

// count counts an entry with so many bytes of text against maxMetadata.
func (t *tree) count(text int) error {
	if t.metadata += entryCost + text; t.metadata > maxMetadata {
		return fmt.Errorf("the layers have too many files: their names and attributes exceed %d bytes", maxMetadata)
	}
	return nil
}

// clean returns a path relative to the root, which ".." cannot leave.
func clean(name string) string { return path.Clean("/" + name)[1:] }

// remove applies a whiteout in dir. It follows no symbolic link, because the same layer may
// replace the link by a folder.
func (t *tree) remove(dir, name string) {
	folder := t.root
	for part := range strings.FieldsFuncSeq(dir, func(r rune) bool { return r == '/' }) {
		if folder = folder.children[part]; folder == nil {
			return
		}
	}
	if name == opaque {
		clear(folder.children)
	}
	delete(folder.children, strings.TrimPrefix(name, whiteout))
}

// add puts an entry in the place of what had its name. A folder keeps what it contained.
func (t *tree) add(n *inode) error {
	h := n.header
	if h.Name == "" {
		return nil // the guest's root is an overlay with attributes of its own
	}
	folder, name, err := t.parent(h.Name)
	if err != nil {
		return err
	}
	switch h.Typeflag {
	case tar.TypeDir:
		n.children = map[string]*inode{}
		if old := folder.children[name]; old != nil && old.children != nil {
			n.children = old.children
		}
	case tar.TypeLink:
		from, target, err := t.parent(clean(h.Linkname))
		if err != nil {
			return err
		}
		if n = from.children[target]; n == nil || n.children != nil {
			return fmt.Errorf("it is a hard link to %q, which is not a file", h.Linkname)
		}
	}
	folder.children[name] = n
	return nil
}

// parent returns the folder that contains a path, and the name in it. It follows symbolic links
// and makes the folders that are missing.
func (t *tree) parent(file string) (*inode, string, error) {
	dir, name := path.Split(file)
	trail := []*inode{t.root}
	for rest, followed := strings.Split(dir, "/"), 0; len(rest) > 0; {
		part, folder := rest[0], trail[len(trail)-1]
		rest = rest[1:]
		switch next := folder.children[part]; {
		case part == "" || part == ".":
		case part == "..":
			trail = trail[:max(1, len(trail)-1)]
		case next != nil && next.children != nil:
			trail = append(trail, next)
		case next != nil && next.header.Typeflag == tar.TypeSymlink:
			if followed++; followed > maxSymlinks {
				return nil, "", fmt.Errorf("its path leads through more than %d symbolic links", maxSymlinks)
			}
			if path.IsAbs(next.header.Linkname) {
				trail = trail[:1]
			}
			rest = append(strings.Split(next.header.Linkname, "/"), rest...)
		default:
			if err := t.count(len(part)); err != nil {
				return nil, "", err
			}
			folder.children[part] = newFolder()
			trail = append(trail, folder.children[part])
		}
	}
	return trail[len(trail)-1], name, nil
}

// writeTar writes the tree as one archive. It can be called once.
func (t *tree) writeTar(w io.Writer) error {
	archive := tar.NewWriter(w)
	if err := t.writeFolder(archive, "", t.root); err != nil {
		return err
	}
	return archive.Close()
}

func (t *tree) writeFolder(archive *tar.Writer, dir string, folder *inode) error {
	if len(dir) > maxPath { // through symbolic links
		return fmt.Errorf("a path is longer than %d bytes", maxPath)
	}
	for _, name := range slices.Sorted(maps.Keys(folder.children)) {
		n := folder.children[name]
		h := *n.header
		h.Name, h.Format = path.Join(dir, name), tar.FormatPAX
		if n.written == "" {
			n.written = h.Name
		} else {
			h.Typeflag, h.Linkname, h.Size = tar.TypeLink, n.written, 0
		}
		if err := archive.WriteHeader(&h); err != nil {
			return fmt.Errorf("%q: %w", h.Name, err)
		}
		if h.Size > 0 {
			if _, err := io.Copy(archive, io.NewSectionReader(t.spool, n.offset, h.Size)); err != nil {
				return err
			}
		}
		if err := t.writeFolder(archive, h.Name, n); err != nil {
			return err
		}
	}
	return nil
}
