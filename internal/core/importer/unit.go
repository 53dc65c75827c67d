package importer

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	sdunit "github.com/coreos/go-systemd/v22/unit"

	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// unitFolders returns where systemd looks for the system's units. The first has precedence.
func unitFolders() []string {
	return []string{
		"/etc/systemd/system.control", "/run/systemd/system.control", "/run/systemd/transient", "/run/systemd/generator.early",
		"/etc/systemd/system", "/etc/systemd/system.attached", "/run/systemd/system", "/run/systemd/generator",
		"/usr/local/lib/systemd/system", "/lib/systemd/system", "/usr/lib/systemd/system", "/run/systemd/generator.late",
	}
}

// units are the unit files in some folders of a host.
type units struct {
	host     *Host
	dirs     []string
	wantedBy map[string][]string
	// static has the units that a package has enabled for good. Only masking stops them.
	static map[string]bool
}

func (h *Host) units(dirs ...string) *units {
	s := &units{host: h, dirs: h.distinct(dirs...), wantedBy: map[string][]string{}, static: map[string]bool{}}
	for _, dir := range s.dirs {
		for _, kind := range []string{".wants", ".requires", ".upholds"} {
			for _, links := range h.list(dir, "*"+kind) {
				for _, link := range h.list(links, "*") {
					s.wantedBy[base(link)] = append(s.wantedBy[base(link)], strings.TrimSuffix(base(links), kind))
					s.static[base(link)] = s.static[base(link)] || IsUnitFolder(dir) && dir != "/etc/systemd/system"
				}
			}
		}
	}
	return s
}

// Timers returns the timers of the system. Those that do not start with the host are left out.
func (h *Host) Timers() (files []File) {
	s := h.units(unitFolders()...)
	names := slices.DeleteFunc(slices.Collect(maps.Keys(s.wantedBy)), func(name string) bool { return path.Ext(name) != ".timer" })
	for _, dir := range s.dirs {
		for _, file := range h.list(dir, "*.timer") {
			names = append(names, base(file))
		}
	}
	seen := map[string]string{}
	for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
		f := s.timer(name)
		resolved, _, _ := h.resolve(f.Name)
		_, instance := splitUnitName(name)
		switch same := resolved + "@" + instance; {
		case templateOf(name) == name && slices.ContainsFunc(names, func(n string) bool { return n != name && templateOf(n) == name }):
			continue
		case f.LeftOut != "":
		case len(s.wantedBy[name]) == 0:
			f.LeftOut = "the timer is not enabled. To import it anyway, name the file."
		case !s.startsAtBoot(name, map[string]bool{}):
			f.LeftOut = "the timer only starts with " + s.wantedBy[name][0] + ", which is not enabled. To import it anyway, name the file."
		case seen[same] != "":
			f.LeftOut = "it is an alias of " + seen[same] + "."
		default:
			seen[same] = name
		}
		files = append(files, f)
	}
	return files
}

// Timer returns the timer at a path, whether it is enabled or not. Outside of the system's
// folders, its service and its drop-ins must be beside it.
func (h *Host) Timer(file string) File {
	dirs := []string{path.Dir(file)}
	if path.Ext(dirs[0]) == ".wants" {
		dirs[0] = path.Dir(dirs[0])
	}
	if IsUnitFolder(dirs[0]) {
		dirs = unitFolders()
	}
	return h.units(dirs...).timer(base(file))
}

// IsUnitFolder reports whether systemd reads the system's units from a folder.
func IsUnitFolder(dir string) bool { return slices.Contains(unitFolders(), dir) }

func (s *units) timer(name string) File {
	u, err := s.load(name)
	f := File{Name: cmp.Or(u.file, name), Kind: Timer, timer: u}
	if err != nil {
		f.LeftOut = err.Error()
	}
	return f
}

// startsAtBoot reports whether links lead from a target that every host reaches to a unit.
func (s *units) startsAtBoot(name string, seen map[string]bool) bool {
	if seen[name] {
		return false
	}
	seen[name] = true
	target, ok := strings.CutSuffix(name, ".target")
	return ok && slices.Contains(strings.Fields("timers sysinit basic multi-user graphical default network network-online"), target) ||
		slices.ContainsFunc(s.wantedBy[name], func(by string) bool { return s.startsAtBoot(by, seen) })
}

// stem returns the name of a unit without its type.
func stem(name string) string { return strings.TrimSuffix(name, path.Ext(name)) }

func splitUnitName(name string) (prefix, instance string) {
	prefix, instance, _ = strings.Cut(stem(name), "@")
	return prefix, instance
}

// templateOf returns the name of the template that a unit would be an instance of.
func templateOf(name string) string {
	prefix, _ := splitUnitName(name)
	return prefix + "@" + path.Ext(name)
}

// unit is a unit file with its drop-ins.
type unit struct {
	from       *units
	name, file string
	options    []*sdunit.UnitOption
	used       map[string]bool // the settings that have been asked for
}

// load reads a unit. Its errors are sentences for the job file.
func (s *units) load(name string) (*unit, error) {
	u := &unit{from: s, name: name, used: map[string]bool{}}
	names := []string{name}
	if strings.Contains(name, "@") {
		names = append(names, templateOf(name))
	}
	for _, n := range names {
		for _, dir := range s.dirs {
			if file := path.Join(dir, n); u.file == "" && s.host.has(file) {
				u.file = file
			}
		}
	}
	switch {
	case u.file == "":
		return u, errors.New("there is no file for " + name + ".")
	case name == templateOf(name):
		return u, errors.New(name + " is a template without an instance.")
	}
	for i, file := range append([]string{u.file}, s.dropIns(names)...) {
		data, err := s.host.read(file)
		if err == nil && i == 0 && len(data) == 0 {
			return u, errors.New(name + " is masked.")
		}
		if err = cmp.Or(err, u.parse(data)); err != nil {
			return u, fmt.Errorf("%s: %s", file, cannotRead(err))
		}
	}
	return u, nil
}

// dropIns returns the drop-ins of a unit and its template, in the order in which they apply.
func (s *units) dropIns(names []string) (files []string) {
	prefix, _ := splitUnitName(names[0])
	kind := path.Ext(names[0])
	for i := len(prefix) - 1; i > 0; i-- {
		if prefix[i] == '-' {
			names = append(names, prefix[:i+1]+kind)
		}
	}
	byName := map[string]string{}
	for _, group := range [][]string{names, {strings.TrimPrefix(kind, ".")}} {
		for _, dir := range s.dirs {
			for _, name := range group {
				folder := path.Join(dir, name+".d")
				for _, file := range s.host.list(folder, "[^.]*.conf") {
					byName[base(file)] = cmp.Or(byName[base(file)], file)
				}
				if s.host.unreadable[folder] != nil {
					return []string{folder} // which makes the unit unreadable too
				}
			}
		}
	}
	for _, name := range slices.Sorted(maps.Keys(byName)) {
		files = append(files, byName[name])
	}
	return files
}

func (u *unit) parse(data []byte) error {
	// Unlike the library, systemd skips comments within a continued line, and never continues a comment.
	text := slices.DeleteFunc(lines(textfile.Decode(data)), func(line string) bool { return strings.IndexAny(strings.TrimSpace(line), "#;") == 0 })
	options, err := sdunit.DeserializeOptions(strings.NewReader(strings.Join(text, "\n") + "\n"))
	for _, o := range options {
		if o.Section == "Unit" || "."+strings.ToLower(o.Section) == path.Ext(u.name) {
			o.Value = strings.TrimSpace(strings.ReplaceAll(o.Value, "\\\n", " "))
			u.options = append(u.options, o)
		}
	}
	return err
}

// matching returns the settings that form one list, which an empty value clears.
func (u *unit) matching(match func(name string) bool) (list []*sdunit.UnitOption) {
	for _, o := range u.options {
		if !match(o.Name) {
			continue
		}
		u.used[o.Name] = true
		if list = append(list, o); o.Value == "" {
			list = nil
		}
	}
	return list
}

// all returns the values of a list with one or several names.
func (u *unit) all(names ...string) (values []string) {
	for _, o := range u.matching(func(name string) bool { return slices.Contains(names, name) }) {
		values = append(values, o.Value)
	}
	return values
}

// get returns the last value of a setting, or "".
func (u *unit) get(names ...string) string {
	values := append([]string{""}, u.all(names...)...)
	return values[len(values)-1]
}

func (u *unit) is(name string) bool {
	return slices.Contains([]string{"1", "yes", "y", "true", "t", "on"}, strings.ToLower(u.get(name)))
}

// unused returns the names of the settings that matter and that nobody has asked for.
func (u *unit) unused() (names []string) {
	u.all("Description", "Documentation", "DefaultDependencies", "SyslogIdentifier", "AccuracySec")
	for _, o := range u.options {
		if !u.used[o.Name] && !strings.HasPrefix(o.Name, "X-") {
			names = append(names, o.Name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}
