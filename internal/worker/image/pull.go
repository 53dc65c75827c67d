package image

import (
	"context"
	"crypto/sha256"
	"encoding/json/v2"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"sync"
	"time"

	"github.com/Microsoft/hcsshim/ext4/tar2ext4"
	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/remote"
)

const (
	// pullLimit is the time limit of a pull.
	pullLimit = 30 * time.Minute
	// unfinished is the prefix of files that are not complete yet.
	unfinished = "new-"
)

// nameFile contains the digest of the image that a name meant when it was
// pulled.
type nameFile struct {
	Name   string `json:"name"`
	Digest string `json:"digest"`
}

func (c *Cache) nameFile(name string) string {
	return filepath.Join(c.dir, fmt.Sprintf("name-%x.json", sha256.Sum256([]byte(name))))
}

// pull stores the image called ref unless the cache contains it, and records
// what the name means. It uses the credentials of `docker login`.
func (c *Cache) pull(ctx context.Context, ref name.Reference) error {
	img, err := remote.Image(ref, remote.WithContext(ctx), remote.WithAuthFromKeychain(authn.DefaultKeychain),
		remote.WithPlatform(v1.Platform{OS: "linux", Architecture: runtime.GOARCH}))
	if err != nil {
		return fmt.Errorf("pulling image %s: %w", ref.Name(), err)
	}
	digest, err := img.Digest()
	if err != nil {
		return fmt.Errorf("pulling image %s: %w", ref.Name(), err)
	}
	if _, err := os.Stat(c.file(digest.String(), ".ext4")); err != nil {
		if err := c.store(img, digest.String()); err != nil {
			return fmt.Errorf("pulling image %s: %w", ref.Name(), err)
		}
	}
	return c.writeJSON(c.nameFile(ref.Name()), nameFile{Name: ref.Name(), Digest: digest.String()})
}

// store writes the layers of an image into one file system.
func (c *Cache) store(img v1.Image, digest string) error {
	config, err := img.ConfigFile()
	if err != nil {
		return fmt.Errorf("reading its configuration: %w", err)
	}
	root, err := os.CreateTemp(c.dir, unfinished)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(root.Name()) }()
	defer func() { _ = root.Close() }()
	if err := c.convert(img, root); err != nil {
		return fmt.Errorf("writing its file system: %w", err)
	}
	info, err := root.Stat()
	if err != nil {
		return err
	}
	if err := c.makeRoom(info.Size()); err != nil {
		return err
	}
	said := Config{Env: config.Config.Env, Dir: config.Config.WorkingDir, User: config.Config.User}
	if err := c.writeJSON(c.file(digest, ".json"), said); err != nil {
		return err
	}
	return os.Rename(root.Name(), c.file(digest, ".ext4")) // last, because this file makes the image visible
}

// convert applies the layers of an image and writes the result to root as ext4.
func (c *Cache) convert(img v1.Image, root *os.File) error {
	layers, err := img.Layers()
	if err != nil {
		return err
	}
	spool, err := os.CreateTemp(c.dir, unfinished)
	if err != nil {
		return err
	}
	defer func() { _ = spool.Close() }()
	if err := os.Remove(spool.Name()); err != nil { // its space is freed however this process ends
		return err
	}
	files := newTree(spool, 2*c.limit)
	for i, layer := range layers {
		if err := files.apply(layer); err != nil {
			return fmt.Errorf("layer %d of %d: %w", i+1, len(layers), err)
		}
	}
	r, w := io.Pipe()
	var writing sync.WaitGroup
	writing.Go(func() { w.CloseWithError(files.writeTar(w)) })
	defer writing.Wait()
	defer func() { _ = r.Close() }()
	if err := tar2ext4.ConvertTarToExt4(r, root, tar2ext4.MaximumDiskSize(c.limit)); err != nil {
		return fmt.Errorf("%w (--image-cache limits it to %d bytes)", err, c.limit)
	}
	return nil
}

// writeJSON writes a file under a temporary name first, so that readers see it
// complete or not at all.
func (c *Cache) writeJSON(path string, value any) error {
	text, err := json.Marshal(value)
	if err != nil {
		return err
	}
	f, err := os.CreateTemp(c.dir, unfinished)
	if err != nil {
		return err
	}
	defer func() { _ = os.Remove(f.Name()) }()
	if _, err := f.Write(text); err != nil {
		_ = f.Close()
		return err
	}
	if err := f.Close(); err != nil {
		return err
	}
	return os.Rename(f.Name(), path)
}
