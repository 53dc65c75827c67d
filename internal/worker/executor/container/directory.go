package container

import (
	"archive/tar"
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"path"
	"strings"

	"github.com/containerd/errdefs"
	"github.com/moby/moby/client"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// maxDirs bounds the working directories that an executor remembers.
	maxDirs = 1024
	// maxPasswd bounds what is read of an image's /etc/passwd.
	maxPasswd = 1 << 20
)

// dirKey is all that the working directory of an attempt depends on.
type dirKey struct{ image, user, volumes, dir string }

// workingDir returns the working directory of a, or "" for that of the image. An engine does not
// know ~, and would create a directory that is missing. So the first run of a kind looks
// into a container that is never started.
func (e *Executor) workingDir(ctx context.Context, a *executor.Attempt, i image, spec client.ContainerCreateOptions) (string, error) {
	if a.WorkingDir == "" {
		return "", nil
	}
	key := dirKey{image: i.id, user: cmp.Or(a.User, i.user, "0"), volumes: strings.Join(a.Volumes, ","), dir: a.WorkingDir}
	e.mu.Lock()
	dir, known := e.dirs[key]
	e.mu.Unlock()
	if known {
		return dir, nil
	}
	name, err := e.create(ctx, spec)
	if err != nil {
		return "", err
	}
	defer e.remove(name)
	if dir, err = e.findDir(ctx, name, key); err != nil {
		return "", err
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	if len(e.dirs) >= maxDirs {
		clear(e.dirs)
	}
	e.dirs[key] = dir
	return dir, nil
}

// findDir looks for a working directory in a container. A home that is missing means /.
func (e *Executor) findDir(ctx context.Context, name string, key dirKey) (string, error) {
	ctx, cancel := context.WithTimeout(ctx, callLimit)
	defer cancel()
	dir := key.dir
	var err error
	below, inHome := job.BelowHome(key.dir)
	if inHome {
		dir, err = e.home(ctx, name, key.user)
		dir = path.Join("/", dir, below)
	}
	if err == nil {
		_, err = e.engine.ContainerStatPath(ctx, name, client.ContainerStatPathOptions{Path: dir})
	}
	switch {
	case err == nil:
		return dir, nil
	case !errdefs.IsNotFound(err):
		return "", e.engine.explain("looking for the working directory", err)
	case inHome && below == "":
		return "/", nil
	}
	return "", fmt.Errorf("working directory %q does not exist in the container", dir)
}

// home returns the home of a user, which is a name or a number, by the container's /etc/passwd.
func (e *Executor) home(ctx context.Context, name, user string) (string, error) {
	copied, err := e.engine.CopyFromContainer(ctx, name, client.CopyFromContainerOptions{SourcePath: "/etc/passwd"})
	if err != nil {
		return "", err
	}
	defer func() { _ = copied.Content.Close() }()
	file := tar.NewReader(io.LimitReader(copied.Content, maxPasswd))
	if _, err := file.Next(); err != nil {
		return "", err
	}
	user, _, _ = strings.Cut(user, ":") // the rest is a group
	lines := bufio.NewScanner(file)
	for lines.Scan() {
		if f := strings.Split(lines.Text(), ":"); len(f) >= 6 && (f[0] == user || f[2] == user) {
			return path.Join("/", f[5]), nil
		}
	}
	return "/", lines.Err()
}
