package importer

import (
	"cmp"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// part says when and how the scripts of a folder start.
type part struct {
	job     job.Job // without a command
	from    string
	remarks []string
	yields  bool // whether anacron's table takes precedence if it is among the files
}

// starts recognises a line that only starts jobs which are imported separately:
// the scripts of a folder among the files, or anacron.
func (t *table) starts(j job.Job, command string) bool {
	if strings.Contains(command, "/cron/run-crons") { // SUSE's, which decides by itself when each folder is due
		for _, period := range []string{"hourly", "daily", "weekly", "monthly"} {
			t.r.unsplit["/etc/cron."+period] = t.at()
		}
		return false
	}
	if !strings.Contains(command, "run-parts") {
		if t.r.anacron && t.file.Kind != Anacrontab && callsAnacron(command) && !namesOwnAnacrontab(command) {
			t.r.remark(t.at(), "Left out: "+command, "  it starts anacron, whose jobs are imported separately")
			return true
		}
		return false
	}
	dir := partsFolder(command)
	if !isStockLine(command) {
		for _, call := range strings.Split(command, "run-parts")[1:] {
			t.r.unsplit[partsFolder("run-parts"+call)] = t.at()
		}
		return false
	}
	if !t.r.folders[dir] {
		t.remarks = append(t.remarks, fmt.Sprintf("It runs all scripts of %s one after the other; \"belfry import %s\" makes a job of each.", dir, dir))
		return false
	}
	j.Command = nil
	if strings.Contains(command, "cd / ") {
		j.WorkingDir = "/"
	}
	p := part{job: j, from: t.at(), remarks: t.remarks, yields: t.r.anacron && strings.Contains(command, "anacron")}
	if earlier, twice := t.r.parts[dir]; !twice || earlier.yields {
		t.r.parts[dir] = p
	} else if !p.yields {
		t.remarks = append(t.remarks, fmt.Sprintf("The scripts of %s also run at the time of %s.", dir, earlier.from))
		return false
	}
	t.r.remark(t.at(), fmt.Sprintf("Each script of %s is a separate job below. They start together, not one after the other.", dir))
	return true
}

// isStockLine reports whether a command only runs the scripts of a folder, as those of Debian and Red Hat do.
func isStockLine(command string) bool {
	const (
		unlessAnacron = `(test -x /usr/sbin/anacron \|\| |\[ ! -f /etc/cron\.hourly/0anacron \] && )?`
		runParts      = `(cd / && )?(nice )?(/usr)?(/bin/)?run-parts (--report )?/[\w./-]+`
	)
	return regexp.MustCompile(`^` + unlessAnacron + `[({]? ?` + runParts + ` ?;? ?[)}]?$`).MatchString(strings.Join(strings.Fields(command), " "))
}

// callsAnacron reports whether a command names the program or its service, and not just one of its files.
func callsAnacron(command string) bool {
	return strings.Contains(command, "anacron") && regexp.MustCompile(`(^|\s|bin/|init\.d/)anacron(\s|;|$)`).MatchString(command)
}

// namesOwnAnacrontab reports whether a command gives anacron another table than the system's, with -t.
func namesOwnAnacrontab(command string) bool {
	option := regexp.MustCompile(`anacron\s(?:[^;&|]*\s)?-[a-z]*?t\s*["']?([^\s"';&|]+)`).FindStringSubmatch(command)
	return option != nil && option[1] != "/etc/anacrontab"
}

// IsScriptList reports whether a file tells Red Hat's run-parts which scripts of its folder to run.
func IsScriptList(name string) bool { return base(name) == "jobs.deny" || base(name) == "jobs.allow" }

func (r *reader) noteScriptList(f File) {
	ignored := f.found && !f.cronie // as by Debian's run-parts
	if IsScriptList(f.Name) && !ignored {
		r.scriptLists[f.Name] = lines(f.Data)
	}
}

// switchedOff returns why jobs.deny or jobs.allow keeps a script from running, or "".
func (r *reader) switchedOff(script string) string {
	if slices.Contains(r.scriptLists[folder(script)+"/jobs.deny"], base(script)) {
		return "jobs.deny lists it, so run-parts skips it."
	}
	allowed, restricted := r.scriptLists[folder(script)+"/jobs.allow"]
	if restricted && !slices.Contains(allowed, base(script)) {
		return "jobs.allow does not list it, so run-parts skips it."
	}
	return ""
}

// partsFolder returns the folder in a run-parts command.
func partsFolder(command string) string {
	_, behind, _ := strings.Cut(command, "run-parts")
	for w := range strings.FieldsFuncSeq(behind, func(r rune) bool { return strings.ContainsRune(" \t\"';&|>", r) }) {
		if strings.HasPrefix(w, "/") {
			return strings.TrimRight(w, "/)}")
		}
	}
	return ""
}

// findDisabledParts notes the lines with run-parts that are commented out.
func (r *reader) findDisabledParts(f File) {
	for i, line := range lines(f.Data) {
		if dir := partsFolder(line); dir != "" && strings.HasPrefix(strings.TrimSpace(line), "#") {
			r.disabled[dir] = at(f.Name, i+1)
		}
	}
}

// stockTimes returns when Debian's /etc/crontab starts the scripts of a folder.
func stockTimes(dir string) (string, bool) {
	expression, ok := map[string]string{
		"cron.hourly":  "17 * * * *",
		"cron.daily":   "25 6 * * *",
		"cron.weekly":  "47 6 * * 7",
		"cron.monthly": "52 6 1 * *",
		"cron.yearly":  "12 7 1 1 *",
	}[dir]
	return expression, ok
}

// script converts a file from a folder that run-parts runs.
func (r *reader) script(f File) {
	dir := folder(f.Name)
	if _, isList := r.scriptLists[f.Name]; isList {
		return
	}
	if why := cmp.Or(skippedByRunParts(f), r.switchedOff(f.Name)); why != "" {
		if base(f.Name) != ".placeholder" {
			r.leaveOut(f.Name, why)
		}
		return
	}
	if base(f.Name) == "0anacron" {
		if line := r.unsplit[dir]; line != "" && r.anacron {
			r.notes = append(r.notes, f.Name+": remove this script, or the job of "+line+" may start anacron, whose jobs then run twice")
		}
		r.remark(f.Name, "Left out: it only serves anacron.")
		return
	}
	p, known := r.parts[dir]
	if line := r.unsplit[dir]; line != "" && (!known || p.yields) {
		r.remark(f.Name, "It needs no job of its own, because "+line+" starts it.")
		return
	}
	if !known && r.disabled[dir] != "" {
		r.leaveOut(f.Name, "the line that starts it is commented out, at "+r.disabled[dir]+".")
		return
	}
	if !known {
		expression, ok := stockTimes(base(dir))
		if !ok {
			r.remark(f.Name, fmt.Sprintf("Left out: no crontab says when the scripts of %s run.", dir))
			return
		}
		p.job = r.tableJob()
		p.job.Schedule, p.job.User, p.job.WorkingDir = expression, "root", "/"
		p.remarks = []string{"No crontab says when this script runs; the time is that of Debian's /etc/crontab."}
	}
	j := p.job
	j.Name = word(base(dir)) + "/" + word(base(f.Name))
	j.Command = []string{f.Name}
	if leftOut, remarks := r.stepsAside(f, f.Name, string(f.Data)); !leftOut {
		r.add(Entry{From: f.Name, Job: &j, Remarks: slices.Concat(p.remarks, remarks)}, f.Name)
	}
}

// skippedByRunParts returns why run-parts does not run a file, or "". It skips
// files whose names look like leftovers of editors and package managers.
func skippedByRunParts(f File) string {
	name := base(f.Name)
	if f.cronie && isLeftover(name) {
		return "run-parts ignores a file with this name."
	}
	for i := 0; i < len(name) && !f.cronie; i++ {
		c := name[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '_' && c != '-' {
			return fmt.Sprintf("run-parts ignores files with %q in their name.", c)
		}
	}
	if !f.Executable {
		return "the file is not executable, so run-parts ignores it."
	}
	return ""
}

// RunPartsName reports whether cron reads a file with that name in /etc/cron.d.
// The name may only contain letters, digits, underscores and dashes.
func RunPartsName(name string) bool {
	return name != "" && skippedByRunParts(File{Name: name, Executable: true}) == ""
}
