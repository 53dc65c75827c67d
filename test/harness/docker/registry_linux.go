package docker

import (
	"archive/tar"
	"bytes"
	"debug/elf"
	"encoding/base64"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"testing"

	"github.com/google/go-containerregistry/pkg/authn"
	"github.com/google/go-containerregistry/pkg/name"
	"github.com/google/go-containerregistry/pkg/registry"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/remote"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
	"github.com/stretchr/testify/require"
)

// The only account of a Registry.
const user, password = "belfry", "open sesame"

// Registry is an image registry that demands a login. Only its engine reaches it.
type Registry struct {
	Addr string

	t     testing.TB
	store http.Handler

	mu    sync.Mutex
	pulls map[string]int
}

func newRegistry(t testing.TB, l net.Listener) *Registry {
	r := &Registry{
		Addr: l.Addr().String(), t: t, pulls: map[string]int{},
		store: registry.New(registry.Logger(slog.NewLogLogger(slog.DiscardHandler, slog.LevelInfo))),
	}
	server := &http.Server{Handler: r, ReadHeaderTimeout: Patience}
	go func() { _ = server.Serve(l) }()
	t.Cleanup(func() { _ = server.Close() })
	return r
}

// ServeHTTP answers the engine.
func (r *Registry) ServeHTTP(w http.ResponseWriter, req *http.Request) {
	if u, p, _ := req.BasicAuth(); u != user || p != password {
		w.Header().Set("WWW-Authenticate", `Basic realm="test"`)
		w.WriteHeader(http.StatusUnauthorized)
		return
	}
	if repository, _, ok := strings.Cut(strings.TrimPrefix(req.URL.Path, "/v2/"), "/manifests/"); ok && req.Method == http.MethodGet {
		r.mu.Lock()
		r.pulls[repository]++
		r.mu.Unlock()
	}
	r.store.ServeHTTP(w, req)
}

// Pulls returns how often the engine has fetched the manifest of a repository.
func (r *Registry) Pulls(repository string) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.pulls[repository]
}

// Login returns a folder for DOCKER_CONFIG, as `docker login` would leave it.
func (r *Registry) Login() string {
	dir := r.t.TempDir()
	config := fmt.Sprintf(`{"auths": {%q: {"auth": %q}}}`, r.Addr, base64.StdEncoding.EncodeToString([]byte(user+":"+password)))
	require.NoError(r.t, os.WriteFile(filepath.Join(dir, "config.json"), []byte(config), 0o600))
	return dir
}

// Resolve implements authn.Keychain with the registry's account.
func (*Registry) Resolve(authn.Resource) (authn.Authenticator, error) {
	return &authn.Basic{Username: user, Password: password}, nil
}

// RoundTrip lets Push reach the registry without a network.
func (r *Registry) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.Body == nil {
		req.Body = http.NoBody
	}
	w := httptest.NewRecorder()
	r.store.ServeHTTP(w, req)
	answer := w.Result()
	answer.Request = req
	return answer, nil
}

// Push stores an image with BusyBox and the user app, and returns its name.
func (r *Registry) Push(repository string, config v1.Config) string {
	files := rootFS(r.t)
	layer, err := tarball.LayerFromOpener(func() (io.ReadCloser, error) { return io.NopCloser(bytes.NewReader(files)), nil })
	require.NoError(r.t, err)
	image, err := mutate.ConfigFile(empty.Image, &v1.ConfigFile{
		OS: "linux", Architecture: runtime.GOARCH, Config: config, RootFS: v1.RootFS{Type: "layers"},
	})
	require.NoError(r.t, err)
	image, err = mutate.AppendLayers(image, layer)
	require.NoError(r.t, err)
	ref, err := name.ParseReference(r.Addr + "/" + repository + ":1")
	require.NoError(r.t, err)
	require.NoError(r.t, remote.Write(ref, image, remote.WithTransport(r)))
	return ref.Name()
}

// rootFS returns the files of an image as a tar archive.
func rootFS(t testing.TB) []byte {
	path, err := exec.LookPath("busybox")
	require.NoError(t, err, "install busybox-static")
	busybox, err := os.ReadFile(path)
	require.NoError(t, err)
	program, err := elf.NewFile(bytes.NewReader(busybox))
	require.NoError(t, err)
	require.Nil(t, program.Section(".interp"), "install busybox-static")

	var archive bytes.Buffer
	w := tar.NewWriter(&archive)
	add := func(h tar.Header, content []byte) {
		h.Size = int64(len(content))
		require.NoError(t, w.WriteHeader(&h))
		_, err := w.Write(content)
		require.NoError(t, err)
	}
	for dir := range strings.FieldsSeq("bin/ etc/ home/ home/app/ tmp/") {
		add(tar.Header{Name: dir, Typeflag: tar.TypeDir, Mode: 0o777}, nil)
	}
	add(tar.Header{Name: "etc/passwd", Mode: 0o644}, []byte("root:x:0:0::/root:/bin/sh\napp:x:1000:1000::/home/app:/bin/sh\n"))
	add(tar.Header{Name: "bin/busybox", Mode: 0o755}, busybox)
	for applet := range strings.FieldsSeq("sh cat cut echo env grep head id ln ls mkfifo mv printf rm sleep sort tail true xargs") {
		add(tar.Header{Name: "bin/" + applet, Typeflag: tar.TypeSymlink, Linkname: "busybox", Mode: 0o777}, nil)
	}
	require.NoError(t, w.Close())
	return archive.Bytes()
}
