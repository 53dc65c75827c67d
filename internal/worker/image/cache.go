package image

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
)

// ErrFull says that an image does not fit into the cache beside those that
// running machines use.
var ErrFull = errors.New("the image cache is full")

// Cache is a folder of images.
type Cache struct {
	dir   string
	limit int64

	mu    sync.Mutex
	pulls map[string]*pull // by name
	usage Usage            // without Bytes
}

// Dir returns the absolute path of the folder.
func (c *Cache) Dir() string { return c.dir }

// Usage says how many images this process has pulled, how many it could not pull, and how
// large all images in the cache are.
type Usage struct {
	Pulled, Failed int
	Bytes          int64
}

// Usage returns what the cache was used for. Bytes is 0 if the folder cannot be read.
func (c *Cache) Usage() Usage {
	c.mu.Lock()
	u := c.usage
	c.mu.Unlock()
	files, _ := filepath.Glob(filepath.Join(c.dir, "*.ext4"))
	for _, file := range files {
		if info, err := os.Stat(file); err == nil {
			u.Bytes += info.Size()
		}
	}
	return u
}

// pull is a pull that has begun.
type pull struct {
	done chan struct{}
	err  error
}

// Config describes how the programs of an image are started.
type Config struct {
	Env  []string `json:"env,omitempty"`
	Dir  string   `json:"dir,omitempty"`
	User string   `json:"user,omitempty"`
}

// Image is an image in the cache.
type Image struct {
	// Names are the names by which it was pulled. It has none if only its
	// digest is known.
	Names  []string  `json:"names,omitempty"`
	Digest string    `json:"digest"`
	Bytes  int64     `json:"bytes"`
	Used   time.Time `json:"used"`
	InUse  bool      `json:"in_use"`
}

// Rooted is an image that is locked: it is not removed before Release.
type Rooted struct {
	Config

	Path string // of the ext4 file
	lock *os.File
}

// Release ends the use of the image.
func (r *Rooted) Release() { _ = r.lock.Close() }

// Open returns the cache in dir. It creates the folder if it is missing, and
// removes the files of pulls that were killed. The cache holds at most limit
// bytes.
func Open(dir string, limit int64) (*Cache, error) {
	dir, err := filepath.Abs(dir) // machines run in folders of their own
	if err != nil {
		return nil, fmt.Errorf("opening the image cache: %w", err)
	}
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, fmt.Errorf("opening the image cache: %w", err)
	}
	halves, _ := filepath.Glob(filepath.Join(dir, unfinished+"*"))
	for _, half := range halves {
		if info, err := os.Stat(half); err == nil && time.Since(info.ModTime()) > pullLimit {
			_ = os.Remove(half) // another process may have done so
		}
	}
	return &Cache{dir: dir, limit: limit, pulls: map[string]*pull{}}, nil
}

// Get returns the image called ref. It pulls an image that is not in the cache.
// A tag means the image that it named when it was pulled.
func (c *Cache) Get(ctx context.Context, ref string) (*Rooted, error) {
	parsed, err := name.ParseReference(ref)
	if err != nil {
		return nil, fmt.Errorf("image %q: %w", ref, err)
	}
	root, err := c.open(parsed)
	if !errors.Is(err, fs.ErrNotExist) {
		return root, err
	}
	if err := c.pullOnce(ctx, parsed); err != nil {
		return nil, err
	}
	return c.open(parsed)
}

// Pull pulls the image called ref again, because its tag may name another image
// now.
func (c *Cache) Pull(ctx context.Context, ref string) (Image, error) {
	parsed, err := name.ParseReference(ref)
	if err != nil {
		return Image{}, fmt.Errorf("image %q: %w", ref, err)
	}
	if err := c.pullOnce(ctx, parsed); err != nil {
		return Image{}, err
	}
	digest, err := c.digestOf(parsed)
	if err != nil {
		return Image{}, err
	}
	images, err := c.List()
	if err != nil {
		return Image{}, err
	}
	for _, i := range images {
		if i.Digest == digest {
			return i, nil
		}
	}
	return Image{}, fmt.Errorf("image %s was removed as soon as it was pulled", parsed.Name())
}

// digestOf returns the digest of the image that the name meant when it was
// pulled.
func (c *Cache) digestOf(ref name.Reference) (string, error) {
	var named nameFile
	err := readJSON(c.nameFile(ref.Name()), &named)
	return named.Digest, err
}

// pullOnce pulls an image. If another run is pulling it, pullOnce waits for
// that pull.
func (c *Cache) pullOnce(ctx context.Context, ref name.Reference) error {
	c.mu.Lock()
	p, underWay := c.pulls[ref.Name()]
	if !underWay {
		p = &pull{done: make(chan struct{})}
		c.pulls[ref.Name()] = p
		// The pull continues if the run that began it ends, because others may
		// wait for it.
		go func() {
			limited, cancel := context.WithTimeout(context.WithoutCancel(ctx), pullLimit)
			defer cancel()
			p.err = c.pull(limited, ref)
			c.mu.Lock()
			defer c.mu.Unlock()
			if p.err != nil {
				c.usage.Failed++
			} else {
				c.usage.Pulled++
			}
			delete(c.pulls, ref.Name())
			close(p.done)
		}()
	}
	c.mu.Unlock()
	select {
	case <-p.done:
		return p.err
	case <-ctx.Done():
		return fmt.Errorf("pulling image %s: %w", ref.Name(), context.Cause(ctx))
	}
}

// open returns the image that a name means, or fs.ErrNotExist if the cache does
// not contain it.
func (c *Cache) open(ref name.Reference) (*Rooted, error) {
	digest, err := c.digestOf(ref)
	if err != nil {
		return nil, err
	}
	root := &Rooted{Path: c.file(digest, ".ext4")}
	if err := readJSON(c.file(digest, ".json"), &root.Config); err != nil {
		return nil, err
	}
	if root.lock, err = lock(root.Path, false); err != nil {
		return nil, err
	}
	now := time.Now()
	if err := os.Chtimes(root.Path, now, now); err != nil { // fails if it was removed just now
		root.Release()
		return nil, err
	}
	return root, nil
}

// List returns all images. The most recently used image is the first.
func (c *Cache) List() ([]Image, error) {
	entries, err := os.ReadDir(c.dir)
	if err != nil {
		return nil, fmt.Errorf("listing images: %w", err)
	}
	names := map[string][]string{}
	var images []Image
	for _, e := range entries {
		file := filepath.Join(c.dir, e.Name())
		var named nameFile
		if strings.HasPrefix(e.Name(), "name-") && readJSON(file, &named) == nil {
			names[named.Digest] = append(names[named.Digest], named.Name)
		}
		stem, isImage := strings.CutSuffix(e.Name(), ".ext4")
		info, err := e.Info()
		if !isImage || err != nil { // removed in the meantime
			continue
		}
		free, err := lock(file, true)
		if err == nil {
			_ = free.Close()
		}
		images = append(images, Image{
			Digest: strings.Replace(stem, "-", ":", 1), Bytes: info.Size(), Used: info.ModTime().UTC(), InUse: errors.Is(err, errLocked),
		})
	}
	for i := range images {
		images[i].Names = names[images[i].Digest]
	}
	slices.SortFunc(images, func(a, b Image) int { return cmp.Or(b.Used.Compare(a.Used), cmp.Compare(a.Digest, b.Digest)) })
	return images, nil
}

// Prune removes and returns the images that no machine uses and that were last
// used before since.
func (c *Cache) Prune(since time.Time) ([]Image, error) {
	images, err := c.List()
	if err != nil {
		return nil, err
	}
	var removed []Image
	for _, i := range images {
		if i.Used.After(since) {
			continue
		}
		if gone, err := c.remove(i); err != nil {
			return removed, err
		} else if gone {
			removed = append(removed, i)
		}
	}
	return removed, nil
}

// makeRoom removes images until the cache has room for the given number of
// bytes. It begins with the image that was used longest ago.
func (c *Cache) makeRoom(bytes int64) error {
	images, err := c.List()
	if err != nil {
		return err
	}
	held := bytes
	for _, i := range images {
		held += i.Bytes
	}
	for _, i := range slices.Backward(images) {
		if held <= c.limit {
			return nil
		}
		gone, err := c.remove(i)
		if err != nil {
			return err
		}
		if gone {
			held -= i.Bytes
		}
	}
	if held > c.limit {
		return fmt.Errorf("%w: %d more bytes are needed beyond its limit of %d. Raise --image-cache", ErrFull, held-c.limit, c.limit)
	}
	return nil
}

// remove removes an image and its names. It returns false if a machine uses the
// image.
func (c *Cache) remove(i Image) (bool, error) {
	path := c.file(i.Digest, ".ext4")
	held, err := lock(path, true)
	if errors.Is(err, errLocked) {
		return false, nil
	}
	if errors.Is(err, fs.ErrNotExist) {
		return true, nil
	}
	if err != nil {
		return false, err
	}
	defer func() { _ = held.Close() }()
	for _, n := range i.Names {
		if err := os.Remove(c.nameFile(n)); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return false, err
		}
	}
	if err := os.Remove(path); err != nil {
		return false, err
	}
	return true, os.Remove(c.file(i.Digest, ".json"))
}

func (c *Cache) file(digest, extension string) string {
	return filepath.Join(c.dir, strings.Replace(digest, ":", "-", 1)+extension)
}

// readJSON reads a file written by writeJSON.
func readJSON(path string, into any) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	return json.Unmarshal(text, into)
}
