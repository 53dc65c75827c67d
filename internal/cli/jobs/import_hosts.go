package jobs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/hostfiles"
	"github.com/belfry-cron/belfry/internal/core/importer"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// tree returns the files below a host's root folder.
func (c *ImportCmd) tree(ctx context.Context, root string) *hostfiles.Folder {
	return hostfiles.NewFolder(root, func(path string) ([]byte, error) { return c.read(ctx, path) })
}

// pack writes the files that an import of the host looks at.
func (c *ImportCmd) pack(ctx context.Context, s *cmdutil.Session) error {
	if c.Out == "" && s.OutTTY {
		return cmdutil.UsageError(errors.New("--pack writes an archive; redirect it, or name a file with -o, such as web1.tgz"))
	}
	tree := c.tree(ctx, c.Root)
	table, files, err := c.wholeHost(s, "the host", tree)
	if err != nil {
		return cmdutil.UsageError(fmt.Errorf("reading %s: %w", c.Root, err))
	}
	var packed bytes.Buffer
	if err := tree.Seen.Pack(&packed); err != nil {
		return fmt.Errorf("packing the host's files: %w", err)
	}
	if err := c.write(s, packed.Bytes(), true); err != nil {
		return err
	}
	s.Note("packed %s with %s. Next, run \"belfry import\" on the archive. That also lists any entries that cannot be converted", cmdutil.Counted(files, "file"), cmdutil.Counted(len(table.Jobs()), "job"))
	return nil
}

// wholeHost converts all that a host has, and counts its files.
func (c *ImportCmd) wholeHost(s *cmdutil.Session, name string, tree importer.Tree) (importer.Table, int, error) {
	host := importer.NewHost(tree)
	files := host.Files()
	if _, err := tree.Stat("/etc"); err != nil && len(files) == 0 {
		return importer.Table{}, 0, errors.New("no etc folder found, so this is not the root of a host")
	}
	zone, known := host.Zone()
	table, err := importer.Read(files, c.options(s, name, zone, known))
	return table, len(files), cmp.Or(c.tooMuch(), err)
}

// hosts converts sources that are hosts.
func (c *ImportCmd) hosts(ctx context.Context, s *cmdutil.Session) (importer.Table, int, error) {
	tables, total := map[string]importer.Table{}, 0
	for _, source := range c.Sources {
		name, path := hostOf(source)
		if _, twice := tables[name]; twice {
			return importer.Table{}, 0, fmt.Errorf("two sources have the same host name %q; put a different name before each path, as in other-host=%s", name, path)
		}
		c.fileCount, c.byteCount = 0, 0
		tree, err := c.openHost(ctx, path)
		files := 0
		if err == nil {
			tables[name], files, err = c.wholeHost(s, name, tree)
		}
		if err != nil {
			return importer.Table{}, 0, fmt.Errorf("reading %s: %w", path, err)
		}
		total += files
	}
	table, err := importer.Merge(tables)
	return table, total, err
}

func (c *ImportCmd) openHost(ctx context.Context, path string) (importer.Tree, error) {
	if info, err := os.Stat(path); err == nil && info.IsDir() {
		return c.tree(ctx, path), nil
	}
	data, err := jobsource.ReadFile(ctx, path, jobfile.MaxBytes)
	if err != nil {
		return nil, err
	}
	return hostfiles.Unpack(bytes.NewReader(data))
}

// hostOf splits NAME=PATH. A path alone names its host by its last part.
func hostOf(source string) (name, path string) {
	if name, path, ok := strings.Cut(source, "="); ok && !strings.Contains(name, "/") {
		return name, path
	}
	whole, _ := filepath.Abs(source) // without a working folder, reading fails too
	return withoutArchiveSuffix(filepath.Base(whole)), source
}

func withoutArchiveSuffix(name string) string {
	for _, suffix := range []string{".tar", ".tar.gz", ".tgz"} {
		name = strings.TrimSuffix(name, suffix)
	}
	return name
}

func isArchive(name string) bool { return withoutArchiveSuffix(name) != name }

// timers returns the timer at an absolute path, or those of a folder. In a folder of
// systemd, only the enabled ones count.
func (c *ImportCmd) timers(ctx context.Context, path string) (files []importer.File) {
	dir, paths := filepath.Dir(path), []string{path}
	if entries, err := os.ReadDir(path); err == nil {
		dir, paths = path, nil
		for _, e := range entries {
			if filepath.Ext(e.Name()) == ".timer" {
				paths = append(paths, filepath.Join(dir, e.Name()))
			}
		}
	}
	root := strings.TrimSuffix(path, c.name(path))
	for i := range dir { // the path may show that it leads into a copy of a host
		if importer.IsUnitFolder(dir[i:]) {
			root = dir[:i]
			break
		}
	}
	host := importer.NewHost(c.tree(ctx, root+"/"))
	if inside := path[len(root):]; importer.IsUnitFolder(inside) {
		return slices.DeleteFunc(host.Timers(), func(f importer.File) bool {
			return strings.TrimPrefix(filepath.Dir(f.Name), "/usr") != strings.TrimPrefix(inside, "/usr")
		})
	}
	for _, p := range paths {
		f := host.Timer(p[len(root):])
		if f.User = c.User; f.User == "" && strings.Contains(p, "/systemd/user/") {
			f.LeftOut = "it is a systemd user timer. Name its owner with --user."
		}
		files = append(files, f)
	}
	return files
}
