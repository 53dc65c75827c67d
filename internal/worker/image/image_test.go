package image_test

import (
	"archive/tar"
	"bytes"
	"context"
	"io"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/static"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/google/go-containerregistry/pkg/v1/types"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/image"
)

// store is an image registry in this process.
type store struct {
	host   string
	blobs  atomic.Int32 // number of requests for blobs
	spoilt atomic.Bool  // blobs do not match their digests
}

func newStore(t *testing.T) *store {
	t.Helper()
	s := &store{}
	inner := registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, 0)))
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet && strings.Contains(r.URL.Path, "/blobs/") {
			s.blobs.Add(1)
			if s.spoilt.Load() {
				_, _ = w.Write([]byte("something else"))
				return
			}
		}
		inner.ServeHTTP(w, r)
	}))
	t.Cleanup(server.Close)
	s.host = strings.TrimPrefix(server.URL, "http://")
	return s
}

// file is a file in a layer.
type file struct {
	tar.Header

	content string
}

func regular(name, content string) file {
	return file{tar.Header{Name: name, Typeflag: tar.TypeReg, Mode: 0o640, Uid: 7}, content}
}

// push writes an image with the layers into the registry. It returns the
// image's name with the tag and its name with the digest.
func (s *store) push(t *testing.T, tag string, layers ...[]file) (byTag, byDigest string) {
	t.Helper()
	img := empty.Image
	for _, files := range layers {
		var layer bytes.Buffer
		w := tar.NewWriter(&layer)
		for _, f := range files {
			f.Size = int64(len(f.content))
			require.NoError(t, w.WriteHeader(&f.Header))
			_, err := io.WriteString(w, f.content)
			require.NoError(t, err)
		}
		require.NoError(t, w.Close())
		l, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(layer.Bytes())), nil })
		require.NoError(t, err)
		img, err = mutate.AppendLayers(img, l)
		require.NoError(t, err)
	}
	img, err := mutate.Config(img, v1.Config{Env: []string{"COLOUR=blue"}, WorkingDir: "/srv", User: "7"})
	require.NoError(t, err)
	ref, err := name.ParseReference(s.host + "/" + tag)
	require.NoError(t, err)
	require.NoError(t, remote.Write(ref, img))
	digest, err := img.Digest()
	require.NoError(t, err)
	return ref.Name(), ref.Context().Digest(digest.String()).Name()
}

func open(t *testing.T, dir string, limit int64) *image.Cache {
	t.Helper()
	c, err := image.Open(dir, limit)
	require.NoError(t, err)
	return c
}

// TestGet checks that the layers become one file system, with the owners of the
// files.
func TestGet(t *testing.T) {
	s := newStore(t)
	byTag, byDigest := s.push(t, "tools:1",
		[]file{regular("srv/old", "old"), regular("srv/kept", "kept")},
		[]file{regular("srv/.wh.old", ""), {tar.Header{Name: "srv/link", Typeflag: tar.TypeSymlink, Linkname: "kept"}, ""}},
	)
	c := open(t, t.TempDir(), 1<<30)
	for _, ref := range []string{byTag, byDigest} {
		root, err := c.Get(t.Context(), ref)
		require.NoError(t, err)
		require.Equal(t, image.Config{Env: []string{"COLOUR=blue"}, Dir: "/srv", User: "7"}, root.Config)
		require.Equal(t, "kept", debugfs(t, root.Path, "cat /srv/kept"))
		listing := debugfs(t, root.Path, "ls -l /srv")
		require.Regexp(t, `100640 .* 7 .* kept`, listing)
		require.Contains(t, listing, "link")
		require.NotContains(t, listing, "old")
		root.Release()
	}
	images, err := c.List()
	require.NoError(t, err)
	require.Len(t, images, 1)
	require.ElementsMatch(t, []string{byTag, byDigest}, images[0].Names)
}

// TestLayers checks that each layer changes what the layers below it have made.
func TestLayers(t *testing.T) {
	entry := func(kind byte, name, target string) file {
		return file{tar.Header{Name: name, Typeflag: kind, Linkname: target, Mode: 0o755}, ""}
	}
	base := []file{
		regular("usr/bin/perl", "old"), entry(tar.TypeLink, "./usr/bin/perl5", "./usr/bin/perl"),
		entry(tar.TypeSymlink, "bin", "usr/bin"), entry(tar.TypeSymlink, "usr/sbin", "../../bin"), entry(tar.TypeSymlink, "usr/local", "/usr"),
	}
	s := newStore(t)
	c := open(t, t.TempDir(), 1<<30)
	for name, tt := range map[string]struct {
		layers [][]file
		want   map[string]string // contents; empty for no file
	}{
		"link target deleted":   {[][]file{{regular("usr/bin/.wh.perl", "")}}, map[string]string{"usr/bin/perl": "", "usr/bin/perl5": "old"}},
		"link target replaced":  {[][]file{{regular("usr/bin/perl", "new")}}, map[string]string{"usr/bin/perl": "new", "usr/bin/perl5": "old"}},
		"link replaced":         {[][]file{{regular("usr/bin/perl5", "new")}}, map[string]string{"usr/bin/perl": "old", "usr/bin/perl5": "new"}},
		"link to a lower layer": {[][]file{{entry(tar.TypeLink, "a", "bin/perl")}}, map[string]string{"a": "old"}},
		"through symbolic links": {
			[][]file{{regular("bin/a", "1"), regular("usr/sbin/b", "2"), regular("usr/local/bin/c", "3")}},
			map[string]string{"usr/bin/a": "1", "usr/bin/b": "2", "usr/bin/c": "3", "usr/bin/perl": "old"},
		},
		"opaque after its own files": {
			[][]file{{regular("usr/bin/a", "1"), regular("usr/.wh..wh..opq", "")}}, map[string]string{"usr/bin/a": "1", "usr/bin/perl": ""},
		},
		"opaque in place of a symbolic link": {
			[][]file{{entry(tar.TypeDir, "bin/", ""), regular("bin/.wh..wh..opq", ""), regular("bin/a", "1")}},
			map[string]string{"bin/a": "1", "usr/bin/a": "", "usr/bin/perl": "old"},
		},
		"folder listed again": {[][]file{{entry(tar.TypeDir, "./", ""), entry(tar.TypeDir, "usr/", "")}}, map[string]string{"usr/bin/perl": "old"}},
		"folder deleted and made again": {
			[][]file{{regular(".wh.usr", "")}, {regular("usr/bin/a", "1")}}, map[string]string{"usr/bin/a": "1", "usr/bin/perl": ""},
		},
		"file in place of a folder": {[][]file{{regular("usr/bin", "1")}}, map[string]string{"usr/bin": "1"}},
		"listed twice":              {[][]file{{regular("a", "1"), regular("a", "2")}}, map[string]string{"a": "2"}},
		"above the root":            {[][]file{{regular("../a", "1"), regular("/b", "2")}}, map[string]string{"a": "1", "b": "2"}},
	} {
		t.Run(name, func(t *testing.T) {
			_, ref := s.push(t, "layers:1", append([][]file{base}, tt.layers...)...)
			root, err := c.Get(t.Context(), ref)
			require.NoError(t, err)
			defer root.Release()
			for path, content := range tt.want {
				require.Equal(t, content, debugfs(t, root.Path, "cat /"+path), path)
			}
		})
	}
	t.Run("links share an inode", func(t *testing.T) {
		_, ref := s.push(t, "layers:1", base)
		root, err := c.Get(t.Context(), ref)
		require.NoError(t, err)
		defer root.Release()
		require.Contains(t, debugfs(t, root.Path, "stat /usr/bin/perl5"), "Links: 2")
	})
	for want, layer := range map[string][]file{
		`"a": it is a hard link to "b", which is not a file`:   {entry(tar.TypeLink, "a", "b")},
		`"a": it is a hard link to "usr", which is not a file`: {entry(tar.TypeLink, "a", "usr")},
		`"a/b": its path leads through more than 40`:           {entry(tar.TypeSymlink, "a", "a"), regular("a/b", "")},
		`a path is longer than 4096 bytes`:                     {regular(strings.Repeat("a/", 2048)+"b", "")},
	} {
		_, ref := s.push(t, "layers:1", base, layer)
		_, err := c.Get(t.Context(), ref)
		require.ErrorContains(t, err, "layer 2 of 2: "+want)
	}
}

func debugfs(t *testing.T, disk, command string) string {
	t.Helper()
	program, err := exec.LookPath("debugfs")
	if err != nil {
		t.Skip("SKIPPED, nobody looks into the file system: debugfs is not installed (Debian: e2fsprogs)")
	}
	out, err := exec.CommandContext(t.Context(), program, "-R", command, disk).Output()
	require.NoError(t, err)
	return string(out)
}

// TestTag checks that a tag means the same image until it is pulled again.
func TestTag(t *testing.T) {
	s := newStore(t)
	tag, first := s.push(t, "tools:1", []file{regular("a", "first")})
	c := open(t, t.TempDir(), 1<<30)
	pulled, err := c.Pull(t.Context(), tag)
	require.NoError(t, err)
	require.Contains(t, first, pulled.Digest)

	_, second := s.push(t, "tools:1", []file{regular("a", "second")})
	root, err := c.Get(t.Context(), tag)
	require.NoError(t, err)
	root.Release()
	require.Contains(t, root.Path, strings.TrimPrefix(pulled.Digest, "sha256:"))

	pulled, err = c.Pull(t.Context(), tag)
	require.NoError(t, err)
	require.Contains(t, second, pulled.Digest)
}

// TestOnePull lets many runs ask for an image at once. It must be pulled once,
// also if the run that asked first gives up.
func TestOnePull(t *testing.T) {
	s := newStore(t)
	_, ref := s.push(t, "tools:1", []file{regular("a", "content")})
	c := open(t, t.TempDir(), 1<<30)
	gone, cancel := context.WithCancel(t.Context())
	cancel()
	_, err := c.Get(gone, ref)
	require.ErrorIs(t, err, context.Canceled)
	var all sync.WaitGroup
	for range 10 {
		all.Go(func() {
			root, err := c.Get(t.Context(), ref)
			if err != nil {
				t.Error(err)
				return
			}
			root.Release()
		})
	}
	all.Wait()
	require.LessOrEqual(t, s.blobs.Load(), int32(2)) // a layer and the configuration
}

// TestBounded checks that the images used longest ago are removed, but none
// that is in use.
func TestBounded(t *testing.T) {
	s := newStore(t)
	dir := t.TempDir()
	big := strings.Repeat("x", 3<<20)
	var refs []string
	for _, n := range []string{"1", "2", "3"} {
		_, ref := s.push(t, "tools:"+n, []file{regular("a", big+n)})
		refs = append(refs, ref)
	}
	c := open(t, dir, 7<<20)
	first, err := c.Get(t.Context(), refs[0])
	require.NoError(t, err)
	second, err := c.Get(t.Context(), refs[1])
	require.NoError(t, err)
	_, err = c.Get(t.Context(), refs[2])
	require.ErrorIs(t, err, image.ErrFull)

	second.Release()
	third, err := c.Get(t.Context(), refs[2])
	require.NoError(t, err)
	images, err := c.List()
	require.NoError(t, err)
	require.Len(t, images, 2)
	require.True(t, images[0].InUse)
	require.Contains(t, refs[2]+refs[0], images[0].Digest)
	require.Contains(t, refs[2]+refs[0], images[1].Digest)

	third.Release()
	other := open(t, dir, 7<<20) // another process knows which images are in use
	removed, err := other.Prune(time.Now())
	require.NoError(t, err)
	require.Len(t, removed, 1)
	require.Contains(t, refs[2], removed[0].Digest)
	first.Release()
	removed, err = other.Prune(time.Now().Add(-time.Hour))
	require.NoError(t, err)
	require.Empty(t, removed)
	removed, err = other.Prune(time.Now())
	require.NoError(t, err)
	require.Len(t, removed, 1)
	requireEmpty(t, dir)
}

// TestBadImages checks that each bad image gives an error with the reason, and
// leaves no files behind.
func TestBadImages(t *testing.T) {
	s := newStore(t)
	_, ref := s.push(t, "tools:1", []file{regular("a", "content")})
	_, large := s.push(t, "large:1", []file{regular("a", strings.Repeat("x", 3<<20))})
	_, deleted := s.push(t, "deleted:1", []file{regular("a", strings.Repeat("x", 5<<20))}, []file{regular(".wh.a", "")})
	noImage, err := mutate.AppendLayers(empty.Image, static.NewLayer([]byte("a chart, not a file system"), types.DockerLayer))
	require.NoError(t, err)
	chart, err := name.ParseReference(s.host + "/chart:1")
	require.NoError(t, err)
	require.NoError(t, remote.Write(chart, noImage))
	dir := t.TempDir()
	c := open(t, dir, 2<<20)
	for name, tt := range map[string]struct{ ref, want string }{
		"no name":      {"Tools:1", "could not parse"},
		"none there":   {s.host + "/nothing:1", "NAME_UNKNOWN"},
		"other digest": {ref[:len(ref)-1] + map[bool]string{true: "0", false: "1"}[ref[len(ref)-1] != '0'], "MANIFEST_UNKNOWN"},
		"nobody there": {"127.0.0.1:1/tools:1", "connection refused"},
		"too large":    {large, "2097152"},
		"large layers": {deleted, "twice --image-cache"},
		"no image":     {chart.Name(), "writing its file system"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := c.Get(t.Context(), tt.ref)
			require.ErrorContains(t, err, tt.want)
		})
	}
	s.spoilt.Store(true)
	_, err = c.Get(t.Context(), ref)
	require.ErrorContains(t, err, "sha256")
	requireEmpty(t, dir)
}

// TestKilledPull checks that Open removes the incomplete files of a killed
// process.
func TestKilledPull(t *testing.T) {
	dir := t.TempDir()
	half := filepath.Join(dir, "new-123")
	require.NoError(t, os.WriteFile(half, nil, 0o600))
	open(t, dir, 1)
	require.FileExists(t, half) // another process may still be writing it
	long := time.Now().Add(-time.Hour)
	require.NoError(t, os.Chtimes(half, long, long))
	open(t, dir, 1)
	requireEmpty(t, dir)
}

func requireEmpty(t *testing.T, dir string) {
	t.Helper()
	left, err := os.ReadDir(dir)
	require.NoError(t, err)
	require.Empty(t, left)
}
