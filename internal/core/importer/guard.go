package importer

import (
	"regexp"
	"slices"
	"strings"
)

// systemdMark exists while systemd runs. Debian's packages have both a timer and an entry for
// cron, which tests for this folder.
const systemdMark = "/run/systemd/system"

// stepsAside decides about a command or script from one of cron's files. If it does nothing
// beside the imported timers, it is left out. Otherwise the remarks say what to check.
func (r *reader) stepsAside(f File, from, text string) (leftOut bool, remarks []string) {
	name := base(f.Name)
	twin := slices.IndexFunc(r.timers, func(t string) bool {
		return f.Kind != UserTable && (stem(t) == name || strings.HasPrefix(t, name+"-"))
	})
	mentions := strings.Contains(text, systemdMark)
	switch guarded := mentions && isGuarded(text, f.Kind == Script, twin >= 0); {
	case guarded && len(r.timers) > 0:
		why := "it does nothing while systemd runs. Check that a timer, here or on the host, does its work."
		if twin >= 0 {
			why = "it does nothing while systemd runs; " + r.timers[twin] + " does its work."
		}
		r.leaveOut(from, why)
		return true, nil
	case guarded:
		r.notes = append(r.notes, from+": this job does nothing on a host with systemd; import the timer that does its work")
		return false, []string{"It does nothing on a host with systemd. Import the timer that does its work."}
	case twin >= 0:
		return false, []string{"Check whether " + r.timers[twin] + ", which is imported too, does the same work."}
	case mentions:
		return false, []string{"It may test whether systemd runs. Check that it then does its work."}
	}
	return false, nil
}

// isGuarded recognises the usual ways of doing nothing under systemd. With a timer of the same
// name, a script's test may have further conditions.
func isGuarded(text string, script, hasTimer bool) bool {
	const (
		mark    = `-[de] +["']?` + systemdMark + `/?["']?(?: +\]\]?)? *`
		runs    = `(?:test|\[\[?) +` + mark
		runsNot = `! +(?:test +|\[ +)?` + mark
		tests   = `^(?:(?:test|\[|command -v) [^;|&]*&& *)*`
	)
	pattern := tests + `(?:` + runs + `\|\|(?:[^;&]|>&)*&?|(?:test |\[ )?[^;|&]*` + runsNot + `&&[^;|]*|if [^;|]*` + runsNot + `[^;|]*; *then [^;]*; *fi)$` +
		`|^` + runs + `&& *exit\b`
	if script {
		further := ""
		if hasTimer {
			further = `(?:&&(?:[^;\n]|\\\n)*)?`
		}
		pattern = `(?m)^(?:if +` + runs + further + `[;\n]\s*then(?:\s|#.*\n)+|` + runs + `&& *|(?:test |\[ )?` + runsNot + `\|\| *)exit\b`
	}
	return regexp.MustCompile(pattern).MatchString(text)
}
