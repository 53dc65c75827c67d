package jobs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/importer"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// ImportCmd is "belfry import".
type ImportCmd struct {
	Sources        []string `arg:"" optional:"" name:"source" predictor:"file" help:"Cron tables, folders of them, anacrontabs, folders of scripts, systemd timers, CronJob manifests, archives of hosts; - for standard input. Default: all tables, scripts and timers of this host."`
	As             string   `enum:"auto,user,system,anacron,kubernetes" default:"auto" help:"Format of the sources: ${enum}. A system table has a column for the user."`
	UserCrontab    bool     `help:"Also read your own crontab (crontab -l)."`
	User           string   `placeholder:"NAME" help:"User of the jobs, for tables without a column for it."`
	Timezone       string   `placeholder:"ZONE" help:"Time zone of the tables (default: this host's)."`
	Cluster        string   `placeholder:"NAME" help:"The cluster (group of workers) that runs the imported jobs (default: the job file's first cluster)."`
	Recommended    bool     `help:"Name jobs after their scripts, mail their output to MAILTO, and make one job of each systemd timer. This changes job names, so use the same choice when you import a source again."`
	ScriptNames    bool     `help:"Name each job after its script, such as backup, and not after its first program, such as bash. Use the same choice when you import a table again, or its jobs get new names."`
	KubernetesJobs bool     `help:"Keep running imported CronJobs in Kubernetes, from their templates, instead of as commands on a worker."`
	Root           string   `default:"/" placeholder:"DIR" predictor:"file" help:"Folder with the files of another host, such as an image or a backup."`
	Hosts          bool     `help:"Import from several hosts, so that each job runs on the hosts where it was found. Pass HOST=PATH for each, where PATH is a copy of its root folder or a --pack archive. HOST defaults to the name of PATH. Archives need no --hosts."`
	Pack           bool     `help:"Write an archive of this host's tables and timers instead of a job file, to import it elsewhere."`
	Out            string   `short:"o" name:"out" placeholder:"FILE" predictor:"file" help:"Write the job file to FILE instead of standard output."`

	fileCount, byteCount int // what has been read
}

func (ImportCmd) Help() string {
	return "Writes a job file with the same due times. Comments in it say what Belfry cannot do. The command does not need Kafka and changes nothing on this host.\n\n" +
		"Examples:\n\n    belfry import --recommended > host.yaml\n    belfry import --recommended /etc/crontab /etc/cron.d /etc/cron.daily -o host.yaml\n" +
		"    ssh root@web1 belfry import --pack > web1.tgz\n    belfry import --recommended web1.tgz web2.tgz -o hosts.yaml\n" +
		"    crontab -l | belfry import --recommended - --user alice\n    kubectl get cronjobs -A -o yaml | belfry import - --kubernetes-jobs"
}

// Validate is called by kong.
func (c *ImportCmd) Validate() error {
	c.Timezone = cmp.Or(tzdata.Spelling(c.Timezone), c.Timezone)
	c.Hosts = c.Hosts || slices.ContainsFunc(c.Sources, isArchive)
	switch {
	case c.Pack && (len(c.Sources) > 0 || c.Hosts || c.UserCrontab || c.Timezone+c.Cluster+c.User != ""):
		return errors.New("--pack packs a whole host as it is, and only takes --root and --out")
	case c.Hosts && len(c.Sources) == 0:
		return errors.New("--hosts needs a root folder or an archive for each host, such as web1.tgz or db1=/")
	case c.Hosts && (c.Root != "/" || c.UserCrontab || c.User != "" || c.As != "auto"):
		return errors.New("--root, --as, --user and --user-crontab do not apply to whole hosts")
	}
	return checkZone(c.Timezone)
}

// Run converts the sources and writes the job file.
func (c *ImportCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	if c.Pack {
		return c.pack(ctx, s)
	}
	table, files, err := c.convert(ctx, s)
	if err != nil {
		return cmdutil.UsageError(err)
	}
	if err := c.write(s, table.YAML(), table.Private); err != nil {
		return err
	}
	for _, note := range table.Notes {
		s.Note("%s", note)
	}
	if len(c.Sources) == 0 && !c.UserCrontab {
		s.Note("any worker of the cluster may run these jobs. To run them only on the host that they came from, import them with: belfry import --hosts HOSTNAME=/")
	}
	left := 0
	for _, e := range table.Entries {
		if e.Job == nil {
			left++
		}
	}
	summary := fmt.Sprintf("converted %s from %s", cmdutil.Counted(len(table.Jobs()), "job"), cmdutil.Counted(files, "file"))
	if left > 0 {
		summary += fmt.Sprintf(". Some settings or lines did not become jobs; the generated YAML explains them in %s", cmdutil.Counted(left, "comment"))
	}
	s.Note("%s", summary)
	return nil
}

// convert converts the sources, and counts their files.
func (c *ImportCmd) convert(ctx context.Context, s *cmdutil.Session) (importer.Table, int, error) {
	if c.Hosts {
		return c.hosts(ctx, s)
	}
	host := importer.NewHost(c.tree(ctx, c.Root))
	files, err := c.files(ctx, host)
	if err != nil {
		return importer.Table{}, 0, err
	}
	zone, known := host.Zone()
	if tz := strings.TrimPrefix(os.Getenv("TZ"), ":"); tz != "" && c.Root == "/" {
		zone, known = importer.KnownZone(tz)
	}
	table, err := importer.Read(files, c.options(s, "the host", zone, known))
	return table, len(files), cmp.Or(c.tooMuch(), err)
}

// options returns the options for a host with a time zone, which may be a guess.
func (c *ImportCmd) options(s *cmdutil.Session, host, zone string, known bool) importer.Options {
	if !known && c.Timezone == "" {
		s.Note("%s's time zone is unknown, so the tables are read in %s; --timezone sets another one", host, zone)
	}
	return importer.Options{
		Zone: cmp.Or(c.Timezone, zone), Cluster: c.Cluster, KubernetesJobs: c.KubernetesJobs,
		ScriptNames: c.ScriptNames || c.Recommended, MailOutput: c.Recommended, ScheduleLists: c.Recommended,
	}
}

// write prints the result, or writes it to --out, which must not exist yet.
func (c *ImportCmd) write(s *cmdutil.Session, text []byte, private bool) error {
	mode := os.FileMode(0o644)
	if private {
		mode = 0o600
	}
	if c.Out == "" {
		if private {
			s.MakeOutputPrivate()
		}
		s.Progress.Stop()
		out, _ := s.Verbatim(false)
		_, err := out.Write(text)
		return err
	}
	err := writeNew(c.Out, text, mode)
	if errors.Is(err, os.ErrExist) {
		return cmdutil.UsageError(fmt.Errorf("%s already exists; remove it or choose another file", c.Out))
	}
	if err != nil {
		return fmt.Errorf("writing %s: %w", c.Out, err)
	}
	return nil
}

// files reads all sources.
func (c *ImportCmd) files(ctx context.Context, host *importer.Host) ([]importer.File, error) {
	var files []importer.File
	if len(c.Sources) == 0 && !c.UserCrontab {
		files = host.Files()
		for i, f := range files {
			if c.As != "auto" && (f.Kind == importer.SystemTable || f.Kind == importer.Anacrontab) {
				files[i].Kind, files[i].User = importer.Kind(c.As), c.User
			}
		}
		if len(files) == 0 && len(hostSources(filepath.Join(c.Root, "etc"))) == 0 {
			return nil, fmt.Errorf("there is no cron table under %s; name a file, or - for the standard input", filepath.Join(c.Root, "etc"))
		}
	}
	for _, source := range c.Sources {
		read, err := c.source(ctx, source)
		if err != nil {
			return nil, fmt.Errorf("reading %s: %w", source, err)
		}
		files = append(files, read...)
	}
	if c.UserCrontab {
		out, err := exec.CommandContext(ctx, "crontab", "-l").Output()
		if err != nil {
			return nil, fmt.Errorf("asking crontab -l: %w", withStderr(err))
		}
		files = append(files, importer.File{Name: "crontab", Kind: importer.UserTable, User: c.User, Data: out})
	}
	return files, nil
}

// withStderr adds the error output of a failed command.
func withStderr(err error) error {
	if failed, ok := errors.AsType[*exec.ExitError](err); ok && len(failed.Stderr) > 0 {
		return fmt.Errorf("%s (%w)", strings.TrimSpace(string(failed.Stderr)), err)
	}
	return err
}

// hostSources returns the paths below a host's /etc that cron and anacron read.
func hostSources(etc string) []string {
	var found []string
	for _, name := range importer.CronPaths() {
		path := filepath.Join(etc, name)
		if _, err := os.Stat(path); err == nil {
			found = append(found, path)
		}
	}
	return found
}

func (c *ImportCmd) source(ctx context.Context, path string) ([]importer.File, error) {
	if path == "-" {
		data, err := textfile.Read(os.Stdin, "the input", importer.MaxFile)
		kind := importer.UserTable
		if looksLikeManifest(data) {
			kind = importer.Manifest
		}
		return []importer.File{c.file("crontab", kind, data)}, err
	}
	path, err := c.inRoot(path)
	if err != nil {
		return nil, err
	}
	if _, err := os.Lstat(path); c.As == "auto" && filepath.Ext(path) == ".timer" && (err == nil || strings.Contains(filepath.Base(path), "@")) {
		return c.timers(ctx, path), nil // an instance has no file of its own
	}
	info, err := os.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() && filepath.Base(path) == "etc" {
		return c.host(ctx, path)
	}
	if info.IsDir() {
		return c.folder(ctx, path)
	}
	data, err := c.read(ctx, path)
	return []importer.File{c.file(path, kindOf(path, data), data)}, err
}

// read reads a file, within the limits for all files together.
func (c *ImportCmd) read(ctx context.Context, path string) ([]byte, error) {
	if err := c.tooMuch(); err != nil {
		return nil, err
	}
	data, err := jobsource.ReadFile(ctx, path, importer.MaxFile)
	c.fileCount, c.byteCount = c.fileCount+1, c.byteCount+len(data)
	return data, cmp.Or(c.tooMuch(), err)
}

func (c *ImportCmd) tooMuch() error {
	if c.fileCount > jobfile.MaxFiles || c.byteCount > jobfile.MaxBytes {
		return fmt.Errorf("the sources are more than %d files or %d MiB; import fewer at a time", jobfile.MaxFiles, jobfile.MaxBytes>>20)
	}
	return nil
}

// host reads all tables and scripts below a host's /etc, and its timers.
func (c *ImportCmd) host(ctx context.Context, etc string) ([]importer.File, error) {
	var files []importer.File
	for _, path := range hostSources(etc) {
		read, err := c.source(ctx, path)
		if err != nil {
			return nil, err
		}
		files = append(files, read...)
	}
	files = append(files, importer.NewHost(c.tree(ctx, filepath.Dir(etc))).Timers()...)
	if len(files) == 0 {
		return nil, errors.New("the folder contains no cron table")
	}
	return files, nil
}

// inRoot returns the absolute path of a source on this host. The kind of a
// source follows from its whole path, so it must not depend on the working
// folder. With --root, /etc/x is a file of the other host.
func (c *ImportCmd) inRoot(path string) (string, error) {
	root, err := filepath.Abs(c.Root)
	if err != nil {
		return "", err
	}
	if filepath.IsAbs(path) && path != root && !strings.HasPrefix(path, strings.TrimSuffix(root, "/")+"/") {
		path = filepath.Join(root, path)
	}
	return filepath.Abs(path)
}

// file returns a source with its kind. --as overrides the detected one.
func (c *ImportCmd) file(path string, kind importer.Kind, data []byte) importer.File {
	if c.As != "auto" {
		kind = importer.Kind(c.As)
	}
	f := importer.File{Name: c.shortName(path), Kind: kind, User: c.User, Data: data}
	if kind == importer.UserTable && f.User == "" && isSpool(filepath.Dir(path)) {
		f.User = filepath.Base(path)
	}
	return f
}

// name returns the path as the imported host knows it.
func (c *ImportCmd) name(path string) string {
	root, err := filepath.Abs(c.Root)
	if err != nil || root == "/" {
		return path
	}
	if inside, err := filepath.Rel(root, path); err == nil && filepath.IsLocal(inside) {
		return "/" + inside
	}
	return path
}

// shortName is like name, but returns a relative path for files below the
// working folder.
func (c *ImportCmd) shortName(path string) string {
	name := c.name(path)
	here, err := os.Getwd()
	if err != nil || name != path {
		return name
	}
	if inside, err := filepath.Rel(here, path); err == nil && filepath.IsLocal(inside) && here != "/" {
		return inside
	}
	return name
}

// folder reads the files of a folder. It selects them as cron or run-parts
// would if the folder is one of theirs, and otherwise reads all manifests and timers.
func (c *ImportCmd) folder(ctx context.Context, path string) ([]importer.File, error) {
	entries, err := os.ReadDir(path)
	if err != nil {
		return nil, err
	}
	kind := kindOfFolder(path)
	var files []importer.File
	for _, e := range entries {
		name := filepath.Join(path, e.Name())
		info, err := os.Stat(name)
		if err != nil || !info.Mode().IsRegular() {
			continue
		}
		var f importer.File
		switch {
		case kind != importer.Script && strings.HasPrefix(e.Name(), "."), kind == importer.Manifest && !isManifestName(e.Name()):
			continue
		case kind == importer.SystemTable && !importer.RunPartsName(e.Name()):
			f = importer.File{Name: c.name(name), Kind: kind, Unread: true}
		case kind == importer.Script:
			f = importer.File{Name: c.name(name), Kind: kind, Executable: info.Mode()&0o111 != 0}
			f.Data, _ = c.read(ctx, name) // the job only needs its path
		default:
			data, err := c.read(ctx, name)
			if err != nil {
				return nil, err
			}
			f = c.file(name, kind, data)
		}
		files = append(files, f)
	}
	if kind == importer.Manifest {
		files = append(files, c.timers(ctx, path)...)
	}
	if len(files) == 0 && kind == importer.Manifest {
		return nil, errors.New("found no cron tables, systemd timers or Kubernetes manifests (*.yaml, *.yml, *.json) in the folder. If it is a copy of a host's root folder, pass --hosts")
	}
	return files, nil
}

func kindOfFolder(path string) importer.Kind {
	switch name := filepath.Base(path); {
	case name == "cron.d":
		return importer.SystemTable
	case strings.HasPrefix(name, "cron."):
		return importer.Script
	case isSpool(path):
		return importer.UserTable
	}
	return importer.Manifest
}

// isSpool reports whether a folder contains users' tables, one file per user.
func isSpool(path string) bool {
	return filepath.Base(path) == "crontabs" || filepath.Base(path) == "cron" && filepath.Base(filepath.Dir(path)) == "spool"
}

func kindOf(path string, data []byte) importer.Kind {
	name, parent := filepath.Base(path), filepath.Base(filepath.Dir(path))
	switch {
	case name == "anacrontab":
		return importer.Anacrontab
	case parent == "cron.d", name == "crontab" && parent == "etc":
		return importer.SystemTable
	case isManifestName(name), looksLikeManifest(data):
		return importer.Manifest
	}
	return importer.UserTable
}

func isManifestName(name string) bool {
	return slices.Contains([]string{".yaml", ".yml", ".json"}, strings.ToLower(filepath.Ext(name)))
}

// looksLikeManifest distinguishes a manifest from a cron table by the beginning
// of its lines.
func looksLikeManifest(data []byte) bool {
	for line := range bytes.Lines(textfile.Decode(data)) {
		line = bytes.TrimSpace(line)
		for _, start := range []string{"apiVersion:", "kind:", "metadata:", "spec:", "items:", "{", "---", "%YAML"} {
			if bytes.HasPrefix(line, []byte(start)) {
				return true
			}
		}
		if len(line) > 0 && line[0] != '#' {
			return false
		}
	}
	return false
}
