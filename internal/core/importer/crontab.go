package importer

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/schedule"
)

// crontab reads a table in the format of crontab(5).
func (r *reader) crontab(f File) {
	t := newTable(r, f)
	for i, line := range lines(f.Data) {
		t.number = i + 1
		if t.line(line); r.full() {
			return
		}
	}
	if _, hasMailTo := t.own["MAILTO"]; !hasMailTo && r.options.MailOutput {
		r.remark(f.Name, "The table has no MAILTO, so cron mails the output of its jobs to their user. Belfry sends nothing until you add notify.")
	}
	if t.malformed && !f.cronie {
		r.notes = append(r.notes, f.Name+": Debian's cron ignores a whole table that has a malformed line, so its other jobs may not have run")
	}
	if len(f.inherits) > 0 {
		note := "/etc/environment: cron gives its jobs these variables, and Belfry does not; add those that a job needs to env: " + strings.Join(f.inherits, ", ")
		if !slices.Contains(r.notes, note) {
			r.notes = append(r.notes, note)
		}
	}
}

// table is the state of reading a table of cron or anacron.
type table struct {
	r      *reader
	file   File
	number int
	// malformed says that cron cannot read one of the lines.
	malformed bool

	// base contains the settings for the next job.
	base    job.Job
	shell   string
	own     map[string]string // the settings that are for cron itself
	remarks []string          // only for the next job
	kept    []string          // the comments right above
}

func newTable(r *reader, f File) *table {
	t := &table{r: r, file: f, base: r.tableJob(), shell: "/bin/sh", own: map[string]string{"SHELL": "/bin/sh"}}
	t.base.User = f.User
	if f.Kind == UserTable || f.Kind == SystemTable {
		t.base.WorkingDir = job.Home // where cron starts commands
	}
	return t
}

func (t *table) at() string { return at(t.file.Name, t.number) }

func (t *table) line(line string) {
	text := strings.TrimLeftFunc(line, unicode.IsSpace)
	if strings.Contains(text, "\r") {
		t.r.remark(t.at(), "The line contains a carriage return. As in cron, it does not end the line.")
	}
	switch {
	case strings.HasPrefix(text, "#"):
		t.kept = append(t.kept, strings.TrimSpace(strings.TrimLeft(text, "#")))
		return
	case strings.TrimSpace(text) == "":
	default:
		if name, value, ok := cutSetting(text); ok {
			t.checkQuotes(text)
			t.setting(name, value)
		} else {
			t.job(strings.TrimRight(text, " \t"))
		}
	}
	t.kept = nil
}

// unreadable leaves a line out. It repeats the line only up to a value, which may be a secret.
func (t *table) unreadable(line string) {
	if at := strings.IndexAny(line, "=:"); at >= 0 {
		line = line[:at+1] + "…"
	}
	t.refuse(line, "the line is neither a job nor a setting")
}

// refuse leaves out a line that cron cannot read either.
func (t *table) refuse(line, why string) {
	t.r.remark(t.at(), "Left out: "+line, "  "+why)
	t.malformed, t.r.notes = true, append(t.r.notes, t.at()+": left out: "+why)
}

// checkQuotes remarks on a setting whose quotes do not enclose its value.
func (t *table) checkQuotes(line string) {
	name, value, _ := jobfile.CutSetting(line)
	if value != "" && (value[0] == '"' || value[0] == '\'') && strings.IndexByte(value[1:], value[0]) != len(value)-2 {
		t.r.remark(t.at(), name+": the quotes do not enclose the value. cron refuses such a line; check the value below.")
	}
}

// next returns the settings for a job. Those for cron itself become variables only
// if the command names them.
func (t *table) next(command string) job.Job {
	j := t.base
	j.Env = maps.Clone(j.Env)
	for name, value := range t.own {
		if strings.Contains(command, "$"+name) || strings.Contains(command, "${"+name) {
			j.Env = with(j.Env, name, value)
		}
	}
	return j
}

// with sets a variable in env, which may be nil.
func with(env map[string]string, name, value string) map[string]string {
	if env == nil {
		env = map[string]string{}
	}
	env[name] = value
	return env
}

// setting handles a line NAME=value.
func (t *table) setting(name, value string) {
	switch name {
	case "MAILTO":
		t.own[name] = value
		t.mailTo(value)
		return
	case "MAILFROM":
		t.own[name] = value
		t.r.remark(t.at(), "MAILFROM="+value+": the sender is \"from\" in the settings of an email target.")
		return
	case "CRON_TZ":
		t.base.Timezone = value
		if value == "" {
			t.base.Timezone = t.r.options.Zone
		} else if value != t.r.options.Zone {
			const differs = "CRON_TZ applies to the jobs below, as with cronie. Debian's cron ignores it."
			if t.r.remark(t.at(), differs); t.file.found && !t.file.cronie {
				t.r.notes = append(t.r.notes, t.at()+": "+differs)
			}
		}
		t.own[name] = value
		return
	case "RANDOM_DELAY":
		minutes, err := strconv.Atoi(value)
		if err != nil || minutes < 0 {
			t.r.remark(t.at(), fmt.Sprintf("RANDOM_DELAY=%s: not a number of minutes.", value))
			return
		}
		t.base.Jitter, t.own[name] = time.Duration(minutes)*time.Minute, value
		t.r.remark(t.at(), "RANDOM_DELAY becomes jitter, which differs for each run. Only cronie knows this setting.")
		return
	case "SHELL":
		delete(t.own, name)
		if strings.HasPrefix(value, "/") {
			t.shell = value
		} else {
			t.r.remark(t.at(), "SHELL is not an absolute path, so the jobs below run with "+t.shell+".")
		}
	case "LOGNAME":
		t.r.remark(t.at(), "LOGNAME is set for the jobs below; cron does not let a table change it.")
	case "HOME":
		t.base.WorkingDir = value
	}
	if why := checkVariable(name, value); why != "" {
		t.r.remark(t.at(), "Left out: a variable: "+why+".")
		return
	}
	if _, set := t.base.Env[name]; !set && len(t.base.Env) == job.MaxEnv {
		t.r.remark(t.at(), fmt.Sprintf("Left out: a variable: a job can have at most %d.", job.MaxEnv))
		return
	}
	t.base.Env = with(t.base.Env, name, value)
}

// job handles a line with a schedule, a user if it is a system's table, and a
// command.
func (t *table) job(line string) {
	t.remarks = nil
	text := line
	if strings.HasPrefix(text, "-") {
		text = text[1:]
		t.remarks = append(t.remarks, "The leading - (no syslog entry for the start) is ignored.")
	}
	when, rest, ok := jobfile.CutSchedule(text)
	if ok && when[0] != '@' && jobfile.IsSixthField(rest) {
		t.refuse(line, "it has a sixth field, which cron refuses")
		return
	}
	j := t.next(rest)
	if t.file.Kind == SystemTable {
		j.User, rest = jobfile.CutWord(rest)
	}
	words := strings.Fields(schedule.Normalise(when))
	if !ok || rest == "" || len(words) == 0 {
		t.unreadable(line)
		return
	}
	if strings.Contains(j.User, "/") && t.file.Kind == SystemTable {
		t.refuse(line, "the column for the user is missing; if this is a user's table, import it with --as user")
		return
	}
	t.checkUser(j.User)
	if schedule.Normalise(when) != when || !inCron(words) {
		t.remarks = append(t.remarks, "cron refuses the schedule as it is written, so this job may never have run.")
	}
	if words[0] == "@reboot" {
		t.r.notes = append(t.r.notes, t.at()+": left out: @reboot has no due time. Keep cron for it, or write a systemd unit.")
		t.r.remark(t.at(), "Left out: "+line,
			"  @reboot has no due time: a cluster does not reboot. Let the host's service manager",
			"  start it (a systemd unit with WantedBy=multi-user.target), or use \"belfry run JOB\".")
		return
	}
	rest = t.flags(&j, rest)
	expression, remarks := cronExpression(words)
	t.remarks = append(t.remarks, remarks...)
	j.Schedule = expression
	command, stdin := jobfile.CutStdin(rest)
	j.Command, j.Stdin = []string{t.shell, "-c", command}, stdin
	t.command(&j, command)
	if t.starts(j, command) {
		return
	}
	j.Name = t.name(command)
	if leftOut, remarks := t.r.stepsAside(t.file, t.at(), command); !leftOut {
		t.r.add(Entry{From: t.at(), Job: &j, Kept: people(t.kept), Remarks: append(t.remarks, remarks...)}, line)
		if t.r.entries[len(t.r.entries)-1].Job == nil {
			t.malformed = t.malformed || slices.ContainsFunc(check(j.WithDefaults()), func(p job.Problem) bool { return p.Field == "schedule" })
		}
	}
}

// command remarks on what is unusual about a job's command.
func (t *table) command(j *job.Job, command string) {
	if user := jobfile.UserColumn(command); t.file.Kind == UserTable && user != "" {
		t.remarks = append(t.remarks, fmt.Sprintf(
			"The command begins with a user name, %s. If this is a system table, import it with --as system.", user))
	}
	if j.Stdin != "" {
		t.remarks = append(t.remarks, "The text after the first % is the command's input, as with cron.")
	}
	if strings.Contains(command, `\\`) {
		t.remarks = append(t.remarks, `The shell gets both backslashes of \\, as with cronie; with Debian's cron it gets one.`)
	}
}

// flags removes the flags that OpenBSD's cron accepts before a command.
func (t *table) flags(j *job.Job, rest string) string {
	for {
		flag, behind := jobfile.CutWord(rest)
		letters, found := strings.CutPrefix(flag, "-")
		if !found || letters == "" || strings.Trim(letters, "nqs") != "" || behind == "" {
			return rest
		}
		rest = behind
		for _, letter := range letters {
			switch letter {
			case 's':
				j.Overlap = job.OverlapSkip
				t.remarks = append(t.remarks, "-s allows one run at a time, like overlap: skip.")
			case 'n':
				j.Notify = withoutOutput(j.Notify)
				t.remarks = append(t.remarks, "-n prevents mail about successful runs; Belfry sends none.")
			case 'q':
				t.remarks = append(t.remarks, "The option -q (no syslog entry for the start) is ignored.")
			}
		}
	}
}

// name returns a name made from the file's name and the command.
func (t *table) name(command string) string {
	owner := word(base(t.file.Name))
	if t.file.Kind == UserTable && t.file.User != "" {
		owner = word(t.file.User)
	}
	if owner == "" {
		owner = "crontab"
	}
	if t.r.options.ScriptNames {
		return owner + "/" + scriptName(command)
	}
	return owner + "/" + program(command)
}

// lines splits a decoded file into lines.
func lines(data []byte) []string { return strings.Split(string(data), "\n") }

// cutSetting splits a line NAME=value and removes quotes around the value.
func cutSetting(text string) (name, value string, ok bool) {
	name, value, ok = jobfile.CutSetting(text)
	if len(value) > 1 && (value[0] == '"' || value[0] == '\'') && value[len(value)-1] == value[0] {
		value = value[1 : len(value)-1]
	}
	return name, value, ok
}

// people returns the comments that people wrote about a job. It removes those
// that explain the columns, which are above the first job of many tables.
func people(comments []string) []string {
	for _, c := range comments {
		lower := strings.ToLower(c)
		if strings.Contains(lower, "dow") || strings.Contains(lower, "day of week") {
			return nil
		}
	}
	return comments
}

// program returns the word of a command that best describes it.
func program(command string) string {
	if strings.Contains(command, "run-parts") {
		if dir := word(base(partsFolder(command))); dir != "" {
			return dir
		}
	}
	for _, sep := range []string{"&&", "||", "|", ";", "{", "(", "\n"} {
		command = strings.ReplaceAll(command, sep, "\x00")
	}
	found := ""
	for part := range strings.SplitSeq(command, "\x00") {
		for i, w := range strings.Fields(part) {
			if i == 0 && prelude(w) {
				break
			}
			if wrapper(w) || strings.Contains(w, "=") || word(base(w)) == "" {
				continue
			}
			return word(base(strings.TrimRight(w, "/")))
		}
		if found == "" {
			found = word(part)
		}
	}
	if found == "" {
		found = "job"
	}
	return found
}

// prelude reports whether a shell command only prepares the next one.
func prelude(w string) bool {
	switch w {
	case "cd", "test", "[", "[[", "command", "sleep", "exit", "if", "fi", "}", ")", "true", ":", "set", "export", ".", "source", "umask":
		return true
	}
	return false
}

// wrapper reports whether a word only says how to run the command that follows.
func wrapper(w string) bool {
	switch base(w) {
	case "nice", "ionice", "nohup", "exec", "sudo", "env", "chronic", "time", "then", "else", "!", "timeout", "flock":
		return true
	}
	return strings.HasPrefix(w, "-") || strings.Trim(w, "0123456789smhd") == ""
}

// checkUser warns if the host does not seem to know the user of a line.
func (t *table) checkUser(name string) {
	if _, known := t.file.users[name]; !known && len(t.file.users) > 0 {
		doubt := fmt.Sprintf("/etc/passwd has no user %.40q; unless a directory service knows the name, cron has not run this job.", name)
		t.remarks, t.r.notes = append(t.remarks, doubt), append(t.r.notes, t.at()+": "+doubt)
	}
}
