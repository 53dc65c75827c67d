package importer

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// step is one command of a service.
type step struct {
	setting         string
	args            []string
	mayFail, asRoot bool
}

// steps returns the commands of a setting such as ExecStart.
func (s *service) steps(setting string) (steps []step, err error) {
	for _, line := range s.all(setting) {
		words, err := splitWords(line, true)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", setting, err)
		}
		var command []string
		for _, w := range append(words, separator) {
			if w != separator {
				command = append(command, s.expand(w))
			} else if command != nil {
				steps, command = append(steps, s.step(setting, command)), nil
			}
		}
	}
	return steps, nil
}

func (s *service) step(setting string, words []string) step {
	program, args := strings.TrimLeft(words[0], "@-:+!|"), words[1:]
	// !! only matters on kernels without ambient capabilities.
	prefixes := strings.Replace(strings.TrimSuffix(words[0], program), "!!", "", 1)
	if strings.ContainsAny(prefixes, "@|") {
		s.needsSystemd("the prefix " + prefixes + " of " + setting + "=")
	}
	if !strings.Contains(prefixes, ":") {
		args = s.arguments(args)
	}
	return step{
		setting: setting, args: append([]string{program}, args...), mayFail: strings.Contains(prefixes, "-"),
		asRoot: s.owner == "" && (strings.ContainsAny(prefixes, "+!") || s.is("PermissionsStartOnly") && setting != "ExecStart"),
	}
}

// command sets the action's command: the service's only one, or else a script that begins with guards.
func (s *service) command(guards []string) error {
	var all []step
	for _, setting := range []string{"ExecCondition", "ExecStartPre", "ExecStart", "ExecStartPost"} {
		steps, err := s.steps(setting)
		switch {
		case err != nil:
			return err
		case setting == "ExecStart" && len(steps) == 0 && s.obstacle == "":
			return errors.New("it has no ExecStart")
		case setting == "ExecStart" && len(steps) > 1 && !s.oneshot():
			return errors.New("several ExecStart need Type=oneshot")
		}
		all = append(all, steps...)
	}
	guards = slices.Concat(guards, s.conditions())
	s.switchUsers(all, len(guards) > 0 && s.owner == "")
	script := slices.Concat(guards, s.prelude())
	for _, st := range all {
		script = append(script, s.line(st))
	}
	if len(all) == 1 && len(script) == 1 && !all[0].mayFail && strings.HasPrefix(script[0], terminal.ShellWords(all[0].args...)) {
		s.action.Command, s.action.ExitCodes.Succeed = all[0].args, s.successCodes()
		return nil
	}
	if len(all) > 1 && s.action.Timeout > 0 {
		s.remark("timeout limits all commands together; systemd gives that time to each.")
	}
	s.action.Command = shell(append([]string{"set -e"}, script...))
	return nil
}

// switchUsers makes the job root's if its commands have several users or another group, or if
// there are conditions that systemd tests as root.
func (s *service) switchUsers(steps []step, testsAsRoot bool) {
	user, group := s.action.User, s.expand(s.get("Group"))
	as := []string{"runuser", "-u", user}
	switch {
	case group != "" && group != user:
		as = append(as, "-g", group)
	case user == "root" || !testsAsRoot && !slices.ContainsFunc(steps, func(st step) bool { return st.asRoot }):
		return
	}
	if s.action.WorkingDir == job.Home || natural(user) >= 0 || natural(group) >= 0 || s.owner != "" {
		s.needsSystemd("its users and groups")
	}
	s.action.User = "root"
	for i, st := range steps {
		if !st.asRoot {
			steps[i].args = slices.Concat(as, []string{"--"}, st.args)
		}
	}
}

// prelude returns the lines of a script for settings that a job does not have.
func (s *service) prelude() (script []string) {
	if mask := s.get("UMask"); mask != "" {
		script = append(script, terminal.ShellWords("umask", mask))
	}
	if dir := s.expand(s.get("WorkingDirectory")); strings.HasPrefix(dir, "-/") {
		script = append(script, terminal.ShellWords("cd", dir[1:])+" 2>/dev/null || true")
	}
	return script
}

// line returns a command as a line of a script that ends at the first failure.
func (s *service) line(st step) string {
	line := terminal.ShellWords(st.args...)
	if st.args[0] == "echo" { // the shell's own treats backslashes differently
		line = "env " + line
	}
	codes := strings.Fields(strings.Join(s.all("SuccessExitStatus"), " "))
	if slices.ContainsFunc(codes, func(code string) bool { return natural(code) < 0 }) {
		s.needsSystemd("the names in SuccessExitStatus=")
	}
	switch {
	case st.mayFail:
		return line + " || true"
	case st.setting == "ExecCondition":
		return line + " || { test $? != 255; echo 'not met: ExecCondition'; exit 0; }"
	case st.setting == "ExecStart" && len(codes) > 0:
		return line + " || { set -- $?; case $1 in " + strings.Join(codes, "|") + ") ;; *) exit $1 ;; esac; }"
	}
	return line
}
