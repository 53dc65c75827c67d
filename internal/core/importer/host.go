package importer

import (
	"errors"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// Tree contains the files of a host. Its paths are absolute, and lead through no symbolic link.
type Tree interface {
	// Stat describes a file, and does not follow it if it is a symbolic link.
	Stat(name string) (Info, error)
	// List returns the names in a folder, in order.
	List(name string) ([]string, error)
	// Read returns the contents of a regular file.
	Read(name string) ([]byte, error)
}

// Info describes a file of a Tree.
type Info struct {
	Mode   fs.FileMode
	Owner  int    // the user ID
	Target string // of a symbolic link
}

// Host finds what a host has scheduled.
type Host struct {
	tree       Tree
	unreadable map[string]error // the folders that could not be listed
	homes      map[string]string
	hasCronie  *bool
}

// NewHost returns the host with these files.
func NewHost(t Tree) *Host { return &Host{tree: t, unreadable: map[string]error{}} }

// devNull is where the links of masked units point.
const devNull = "/dev/null"

// resolve follows symbolic links as the host would, so it never leaves the tree.
func (h *Host) resolve(name string) (resolved string, mode fs.FileMode, err error) {
	const maxLinks = 40
	resolved, mode = "/", fs.ModeDir
	rest := strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		next := path.Join(resolved, rest[0])
		if rest = rest[1:]; next == resolved {
			continue
		}
		if path.Join(next, path.Join(rest...)) == devNull {
			return devNull, fs.ModeDevice, nil
		}
		if !mode.IsDir() {
			return "", 0, fs.ErrNotExist
		}
		found, err := h.tree.Stat(next)
		target := found.Target
		switch {
		case err != nil:
			return "", 0, err
		case target == "":
			resolved, mode = next, found.Mode
			continue
		case links == maxLinks:
			return "", 0, errors.New("too many levels of symbolic links")
		case path.IsAbs(target):
			resolved = "/"
		}
		rest, links = append(strings.Split(target, "/"), rest...), links+1
	}
	return resolved, mode, nil
}

// has reports whether a file exists, or may exist in a folder that cannot be read.
func (h *Host) has(name string) bool {
	_, _, err := h.resolve(name)
	return !errors.Is(err, fs.ErrNotExist)
}

func (h *Host) read(name string) ([]byte, error) {
	resolved, _, err := h.resolve(name)
	if err != nil || resolved == devNull {
		return nil, err
	}
	return h.tree.Read(resolved)
}

// list returns the paths in a folder whose names match a pattern.
func (h *Host) list(dir, pattern string) (paths []string) {
	var names []string
	resolved, mode, err := h.resolve(dir)
	if err == nil && mode.IsDir() {
		names, err = h.tree.List(resolved)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		h.unreadable[dir] = err
	}
	for _, name := range names {
		if ok, _ := path.Match(pattern, name); ok {
			paths = append(paths, path.Join(dir, name))
		}
	}
	return paths
}

// Zone returns the host's time zone. If the host does not name one, it returns UTC and false.
func (h *Host) Zone() (string, bool) {
	// The link is more reliable than the file that Debian writes in addition.
	link, _ := h.tree.Stat("/etc/localtime")
	_, zone, _ := strings.Cut(link.Target, "zoneinfo/")
	if zone == "" {
		text, _ := h.read("/etc/timezone")
		zone = strings.TrimSpace(string(text))
	}
	return KnownZone(zone)
}

// KnownZone returns zone if it is an IANA time zone, or else UTC and false.
func KnownZone(zone string) (string, bool) {
	if _, err := tzdata.Load(zone); err != nil || zone == "" || zone == "Local" {
		return "UTC", false
	}
	return zone, true
}

// users returns the homes of the users in /etc/passwd.
func (h *Host) users() map[string]string {
	if h.homes == nil {
		h.homes = map[string]string{}
		text, _ := h.read("/etc/passwd") // a copy of a host may lack it
		for _, line := range lines(text) {
			if f := strings.Split(line, ":"); len(f) == 7 {
				h.homes[f[0]] = f[5]
			}
		}
	}
	return h.homes
}

// CronPaths returns the names of the files and folders in /etc that cron and anacron read.
func CronPaths() []string {
	return []string{"crontab", "cron.d", "anacrontab", "cron.hourly", "cron.daily", "cron.weekly", "cron.monthly", "cron.yearly"}
}

// Files returns all that schedules something on the host, including what cannot be imported.
func (h *Host) Files() []File {
	var files []File
	for _, name := range CronPaths() {
		switch name = "/etc/" + name; {
		case !h.has(name):
		case base(name) == "crontab":
			files = append(files, h.file(name, SystemTable))
		case base(name) == "anacrontab":
			files = append(files, h.file(name, Anacrontab))
		case base(name) == "cron.d":
			files = append(files, h.folder(name, SystemTable)...)
		default:
			files = append(files, h.folder(name, Script)...)
		}
	}
	// These are the folders of Debian, Red Hat, SUSE and Alpine.
	for _, dir := range h.distinct("/var/spool/cron/crontabs", "/var/spool/cron", "/var/spool/cron/tabs", "/etc/crontabs") {
		files = append(files, h.folder(dir, UserTable)...)
	}
	files = slices.Concat(files, h.Timers(), h.others())
	for _, dir := range slices.Sorted(maps.Keys(h.unreadable)) {
		files = append(files, File{Name: dir, LeftOut: cannotRead(h.unreadable[dir])})
	}
	return files
}

// distinct removes the folders that do not exist, or are another name of an earlier one.
func (h *Host) distinct(dirs ...string) []string {
	seen := map[string]bool{}
	return slices.DeleteFunc(dirs, func(dir string) bool {
		resolved, _, err := h.resolve(dir)
		again := err == nil && seen[resolved]
		seen[resolved] = true
		return again || errors.Is(err, fs.ErrNotExist)
	})
}

func cannotRead(err error) string {
	if at, ok := errors.AsType[*fs.PathError](err); ok {
		err = at.Err
	}
	return "it cannot be read (" + err.Error() + ")."
}

func (h *Host) folder(dir string, kind Kind) (files []File) {
	for _, name := range h.list(dir, "*") {
		_, mode, _ := h.resolve(name)
		if kind != Script && base(name) == ".placeholder" || kind == UserTable && mode.IsDir() {
			continue
		}
		files = append(files, h.file(name, kind))
	}
	return files
}

func (h *Host) file(name string, kind Kind) File {
	resolved, mode, err := h.resolve(name)
	f := File{Name: name, Kind: kind, Executable: mode&0o111 != 0, found: true, cronie: h.cronie()}
	switch {
	case err != nil:
	case !mode.IsRegular():
		f.LeftOut = "it is not a regular file."
	case kind == Script:
		f.Data, _ = h.read(name) // the job only needs its path
	case kind == SystemTable && !f.cronie && !RunPartsName(base(name)):
		f.Unread = true
	case isLeftover(base(name)) || kind == UserTable && strings.HasPrefix(base(name), "tmp."):
		f.LeftOut = "cron does not read a file with this name."
	case kind == SystemTable && !h.ownedByRoot(resolved) && h.ownedByRoot("/etc"): // a copy may have lost all owners
		f.LeftOut = "root does not own it, so cron ignores it. To import it anyway, name the file."
	default:
		f.Data, err = h.read(name)
		f.private, f.inherits = !h.public(resolved), h.environment()
	}
	if err != nil {
		f.LeftOut = cannotRead(err)
	}
	if f.users = h.users(); kind == UserTable {
		f.User = base(name)
	}
	if kind == SystemTable && mode&0o002 != 0 {
		f.doubt = "Everybody may write to this file. If that is so on the host, cron has not run these jobs."
	}
	return f
}

// environment returns the names of the variables in /etc/environment but PATH, which the head of a job file covers.
func (h *Host) environment() (names []string) {
	resolved, _, err := h.resolve("/etc/environment")
	if err != nil || !h.public(resolved) { // what is read is also packed
		return nil
	}
	text, _ := h.read(resolved)
	for _, m := range regexp.MustCompile(`(?m)^[ \t]*(?:export )?(\w{1,100})=`).FindAllSubmatch(text, job.MaxEnv) {
		if name := string(m[1]); name != "PATH" {
			names = append(names, name)
		}
	}
	return names
}

// cronie reports whether the host is of a family whose cron is cronie.
func (h *Host) cronie() bool {
	if h.hasCronie == nil {
		release, _ := h.read("/etc/os-release") // old systems have none
		family := regexp.MustCompile(`(?m)^ID(_LIKE)?=.*\b(rhel|fedora|centos|amzn|suse|sles)\b`)
		h.hasCronie = new(family.Match(release) || h.has("/etc/redhat-release") || h.has("/etc/system-release"))
	}
	return *h.hasCronie
}

func (h *Host) ownedByRoot(resolved string) bool {
	info, err := h.tree.Stat(resolved)
	return err == nil && info.Owner == 0
}

// isLeftover reports whether a name is that of a hidden file, or of a copy by an editor or by rpm.
func isLeftover(name string) bool {
	return strings.IndexAny(name, ".#") == 0 || strings.HasSuffix(name, "~") ||
		slices.Contains([]string{".rpmsave", ".rpmorig", ".rpmnew", ".swp", ".cfsaved"}, path.Ext(name))
}

// others returns the files of schedulers that are not imported.
func (h *Host) others() (files []File) {
	leave := func(why, pattern string, dirs ...string) {
		for _, dir := range h.distinct(dirs...) {
			for _, name := range h.list(dir, pattern) {
				if _, mode, _ := h.resolve(name); !mode.IsDir() {
					files = append(files, File{Name: name, LeftOut: why})
				}
			}
		}
	}
	leave(`it is an "at" job, which runs once. Keep atd until it has run.`, "[^.]*", "/var/spool/cron/atjobs", "/var/spool/at", "/var/spool/atjobs")
	leave("it is an fcron table.", "[^.]*", "/var/spool/fcron")
	leave("it is an incron table, which has no due times.", "[^.]*", "/var/spool/incron", "/etc/incron.d")
	dirs := []string{"/etc/systemd/user", "/usr/lib/systemd/user"}
	homes := slices.Concat(slices.Collect(maps.Values(h.users())), h.list("/home", "*"), []string{"/root"})
	for _, home := range slices.Compact(slices.Sorted(slices.Values(homes))) {
		dirs = append(dirs, path.Join(home, ".config/systemd/user"), path.Join(home, ".local/share/systemd/user"))
	}
	leave("it is a systemd user timer. To import it, name the file, with --user.", "*.timer", dirs...)
	return files
}
