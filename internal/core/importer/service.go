package importer

import (
	"cmp"
	"errors"
	"io/fs"
	"maps"
	"path"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// service is the state of converting the service that a timer starts.
type service struct {
	conversion
	action   job.Action
	known    map[byte]string // specifiers
	expanded int             // bytes that variables have put into commands
	// obstacle is the first thing that a job could not do without systemd.
	obstacle string
}

// action returns what the jobs of a timer do: run the commands of the service u, or, if they
// would then do something else than now, have systemd run them.
func (t *conversion) action(u *unit) (job.Action, error) {
	if u.is("RemainAfterExit") {
		return job.Action{}, errors.New(u.name + " has RemainAfterExit=yes, so the timer starts it only once.")
	}
	s := &service{conversion: conversion{unit: u, owner: t.owner}, known: u.specifiers(t.owner)}
	guards := t.conditions()
	s.findObstacles(t.name)
	s.settings()
	s.environment()
	if err := s.command(guards); err != nil {
		return job.Action{}, errors.New("systemd refuses " + u.name + ": " + err.Error() + ".")
	}
	start := terminal.ShellWords("systemctl", "start", u.name)
	if !u.oneshot() { // for a oneshot it waits anyway, and the flag needs D-Bus
		start += " --wait"
	}
	switch {
	case s.obstacle != "" && t.owner != "":
		return job.Action{}, errors.New(u.name + " needs systemd for " + s.obstacle + ".")
	case s.obstacle != "":
		t.remark("The service needs systemd for %s.", s.obstacle)
		t.remark("So the job starts it there: its output is in the journal, and cancelling a run does not stop it.")
		for _, name := range s.dependencies() {
			if path.Ext(name) == ".timer" {
				t.warn("The service starts %s, even if that is disabled. If it is imported, remove it from the service's dependencies, or its work is done twice.", name)
			}
		}
		return job.Action{User: "root", Command: shell(append(guards, start))}, nil
	case len(u.unused()) > 0:
		if s.remarkUnused(); t.owner == "" {
			s.remark("To keep them, let root run: %s", start)
		}
	}
	t.remarks, t.warnings = append(t.remarks, s.remarks...), append(t.warnings, s.warnings...)
	return s.action, nil
}

func shell(script []string) []string {
	text := strings.Join(script, "\n")
	if len(script) > 1 {
		text += "\n"
	}
	return []string{"/bin/sh", "-c", text}
}

func (s *service) needsSystemd(what string) { s.obstacle = cmp.Or(s.obstacle, what) }

// expand replaces the specifiers in a text.
func (s *service) expand(text string) string {
	text, unknown := replaceSpecifiers(text, s.known)
	if unknown != "" {
		s.needsSystemd("the specifier " + unknown)
	}
	return text
}

func (u *unit) oneshot() bool { return u.get("Type") == "oneshot" }

// findObstacles looks for settings without which the commands would fail, or work would be left undone.
// Many services want their own timer, which the job replaces.
func (s *service) findObstacles(timer string) {
	for name := range strings.FieldsSeq(`ExecStop ExecStopPost OnSuccess SuccessAction RootDirectory RootImage BindPaths BindReadOnlyPaths
		LoadCredential LoadCredentialEncrypted SetCredential SetCredentialEncrypted ImportCredential AmbientCapabilities SupplementaryGroups
		RuntimeDirectory StateDirectory CacheDirectory LogsDirectory ConfigurationDirectory NetworkNamespacePath JoinsNamespaceOf
		StandardInputText StandardInputData PassEnvironment UnsetEnvironment ExecSearchPath PAMName`) {
		if s.get(name) != "" {
			s.needsSystemd(name + "=")
		}
	}
	if s.is("DynamicUser") {
		s.needsSystemd("DynamicUser=")
	}
	for _, name := range []string{"StandardInput", "StandardOutput", "StandardError"} {
		if strings.Contains(s.get(name), ":") {
			s.needsSystemd(name + "=")
		}
	}
	if kind := s.get("Type"); !slices.Contains([]string{"", "oneshot", "simple", "exec", "idle"}, kind) {
		s.needsSystemd("Type=" + kind)
	}
	if !s.oneshot() && s.get("ExecStartPost") != "" {
		s.needsSystemd("an ExecStartPost= that runs beside the command")
	}
	for _, name := range s.dependencies() {
		if ext := path.Ext(name); ext == ".timer" && name != timer || ext == ".mount" {
			s.needsSystemd("starting " + name)
		} else if ext == ".service" {
			if other, err := s.from.load(name); err == nil && other.oneshot() && !other.is("RemainAfterExit") {
				s.needsSystemd("starting " + name)
			}
		}
	}
}

// dependencies returns the units that start with the service.
func (s *service) dependencies() (names []string) {
	for _, o := range s.options {
		if o.Name == "Wants" || o.Name == "Requires" || o.Name == "BindsTo" {
			names = append(names, strings.Fields(s.expand(o.Value))...)
		}
	}
	for name, by := range s.from.wantedBy {
		if slices.Contains(by, s.name) {
			names = append(names, name)
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(names)))
}

func (s *service) settings() {
	a := &s.action
	a.User, a.WorkingDir = cmp.Or(s.expand(s.get("User")), s.owner, "root"), "/"
	if s.owner != "" {
		a.WorkingDir = job.Home
	}
	if dir := s.expand(s.get("WorkingDirectory")); !strings.HasPrefix(dir, "-/") { // for those, see prelude
		a.WorkingDir = cmp.Or(strings.TrimPrefix(dir, "-"), a.WorkingDir)
	}
	if s.oneshot() {
		a.Timeout = s.span("TimeoutStartSec", "TimeoutSec")
	} else {
		a.Timeout = s.span("RuntimeMaxSec")
	}
	a.Linger = s.get("KillMode") == "process" || s.get("KillMode") == "none"
}

func (s *service) environment() {
	s.action.Env = map[string]string{"PATH": "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"}
	for _, line := range s.all("Environment") {
		words, err := splitWords(line, true)
		if err != nil {
			s.remark("Left out, as by systemd: a variable whose quote is not closed.")
			words = words[:len(words)-1]
		}
		for _, w := range words {
			if name, value, ok := strings.Cut(s.expand(w), "="); ok {
				s.setVariable(name, value)
			}
		}
	}
	for _, line := range s.all("EnvironmentFile") {
		pattern, optional := strings.CutPrefix(s.expand(line), "-")
		files := []string{pattern}
		if strings.ContainsAny(base(pattern), "*?[") {
			if found := s.from.host.list(folder(pattern), base(pattern)); found != nil {
				files = found
			}
		}
		for _, file := range files {
			s.environmentFile(file, optional)
		}
	}
}

func (s *service) setVariable(name, value string) {
	invalid := func(r rune) bool { return r > 'z' || !isLetter(byte(r)) && r != '_' && (r < '0' || r > '9') }
	switch {
	case name == "" || name[0] <= '9' || strings.ContainsFunc(name, invalid):
		s.remark("Left out, as by systemd: a variable with an invalid name, or with \"export\" before it.")
	case checkVariable(name, value) != "":
		s.needsSystemd("the variable " + name)
	default:
		s.action.Env[name] = value
	}
}

// environmentFile copies the variables of a file, unless the host keeps them from its users.
func (s *service) environmentFile(file string, optional bool) {
	h := s.from.host
	resolved, _, err := h.resolve(file)
	switch {
	case strings.HasPrefix(file, "/run/") || strings.ContainsAny(folder(file), "*?["):
		s.needsSystemd(file + ", which may change with each run")
		return
	case strings.Contains(s.expand(strings.Join(s.all("ExecStartPre"), "\n")), file),
		errors.Is(err, fs.ErrNotExist) && s.get("ExecStartPre") != "" && !strings.HasPrefix(file, "/etc/"):
		s.needsSystemd(file + ", which ExecStartPre= may write")
		return
	case optional && errors.Is(err, fs.ErrNotExist):
		s.remark("The optional EnvironmentFile %s was not found.", file)
		return
	case err == nil && !h.public(resolved):
		s.needsSystemd(file + ", which is not world-readable")
		return
	}
	data, err := h.read(file)
	if err != nil {
		s.needsSystemd(file + ", which cannot be read here")
		return
	}
	env := parseEnvironment(string(textfile.Decode(data)))
	for _, name := range slices.Sorted(maps.Keys(env)) {
		s.setVariable(name, env[name])
	}
	s.remark("env has a copy of the variables of %s; later changes of that file do not apply.", file)
}

// public reports whether every user of the host may read a file.
func (h *Host) public(resolved string) bool {
	for needed := fs.FileMode(0o004); resolved != ""; resolved, needed = folder(resolved), 0o001 {
		if _, mode, _ := h.resolve(resolved); mode&needed == 0 {
			return false
		}
	}
	return true
}

// variable returns the value that systemd puts into a command line.
func (s *service) variable(name string) string {
	value, set := s.action.Env[name]
	home, hasHome := s.from.host.users()[s.action.User]
	switch {
	case set:
	case name == "USER" || name == "LOGNAME":
		value = s.action.User
	case name == "HOME" && hasHome && s.owner+s.get("User") != "":
		value = home
	case slices.Contains([]string{"HOME", "SHELL", "LANG", "MAINPID", "INVOCATION_ID", "TRIGGER_UNIT", "XDG_RUNTIME_DIR"}, name):
		s.needsSystemd("$" + name)
	default:
		s.remark("$%s is not set, so it expands to an empty string.", word(name))
	}
	if s.expanded += len(value); s.expanded > MaxFile {
		s.needsSystemd("a command of this length")
		return ""
	}
	return value
}

// arguments replaces variables: ${NAME} within a word, and the word $NAME by the words of its value.
func (s *service) arguments(words []string) (args []string) {
	inWord := regexp.MustCompile(`\$\$|\$\{[^}:]*\}`)
	for _, w := range words {
		if name, ok := strings.CutPrefix(w, "$"); ok && strings.IndexAny(name, "{$") != 0 {
			split, _ := splitWords(s.variable(name), false) // systemd accepts an open quote here
			args = append(args, split...)
			continue
		}
		args = append(args, inWord.ReplaceAllStringFunc(w, func(found string) string {
			if found == "$$" {
				return "$"
			}
			return s.variable(found[2 : len(found)-1])
		}))
	}
	return args
}
