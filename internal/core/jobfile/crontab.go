package jobfile

import (
	"cmp"
	"crypto/sha256"
	"encoding/hex"
	"fmt"
	"iter"
	"path"
	"slices"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/schedule"
	"github.com/belfry-cron/belfry/internal/core/text/redact"
)

// crontab is a user's crontab as described in crontab(5): lines with five
// fields or an @ form, and a command. Lines NAME=value apply to the jobs below
// them.
//
//	CRON_TZ   time zone of the schedules below (default UTC)
//	SHELL     runs the commands instead of /bin/sh
//	HOME      also the folder in which the commands run
//	MAILTO    and MAILFROM are ignored: output goes to a topic
//	others    are passed to the commands, including TZ
//
// The comments "# name: …", "# cluster: …" and "# lint_ignore: CODE REASON"
// apply to the job right below them, if there is no blank line between. A job
// without a name gets one made of the file's name and its command. System
// crontabs, which have a user in the sixth field, are not supported.
type crontab struct{ source *source }

// crontabReader is the state of reading a crontab.
type crontabReader struct {
	p      *parse
	source *source
	base   *draft // the settings for the next job
	shell  string
	// zoneSettled says that the file has named a zone, or is listed for lacking one.
	zoneSettled bool

	// remarks contains the comments above the current line that mean something.
	// The keys of those that silence lints include the code.
	remarks map[string]remark
	slugs   map[string]int
}

type remark struct {
	text string
	at   span
}

func (c *crontab) file() *source { return c.source }

func (c *crontab) starts() iter.Seq[int] {
	return func(yield func(int) bool) {
		for line := range c.jobLines {
			if !yield(line) {
				return
			}
		}
	}
}

// jobLines yields the line of each job, with the number of settings above it.
func (c *crontab) jobLines(yield func(line, settings int) bool) {
	settings := 0
	for i, line := range c.source.lines {
		if line = strings.TrimSpace(line); line == "" || line[0] == '#' {
			continue
		}
		if _, _, ok := CutSetting(line); ok {
			settings++
		} else if !yield(i+1, min(settings, job.MaxEnv)) {
			return
		}
	}
}

// read adds the crontab's jobs to p.
func (c *crontab) read(p *parse) {
	uses := 0
	for line, settings := range c.jobLines {
		if uses += settings; uses > maxSettingUses {
			p.fail(c.source.problem(span{line: line, column: 1}, "",
				fmt.Sprintf("the file has more than %d settings, counting each once per job that it applies to", maxSettingUses), "split it into several files"))
			return
		}
	}
	r := &crontabReader{
		p: p, source: c.source, shell: "/bin/sh",
		base: newDraft(c.source, span{line: 1, column: 1}), slugs: map[string]int{},
	}
	r.base.job.Cluster, r.base.job.WorkingDir = p.set.Clusters[0], job.Home
	for i, line := range c.source.lines {
		if r.line(i+1, line); p.stopped() {
			return
		}
	}
}

func (r *crontabReader) line(number int, line string) {
	text := strings.TrimLeftFunc(line, unicode.IsSpace)
	at := span{line: number, column: 1 + utf8.RuneCountInString(line[:len(line)-len(text)]), verbatim: true}
	switch {
	case strings.HasPrefix(text, "#"):
		r.comment(at, text)
		return
	case strings.TrimSpace(text) == "":
	default:
		if name, value, ok := CutSetting(text); ok {
			r.setting(at, name, value)
		} else {
			r.job(at, strings.TrimRight(text, " \t"))
		}
	}
	r.remarks = nil
}

// comment handles "# name: x", "# cluster: x" and "# lint_ignore: x y", and
// ignores other comments.
func (r *crontabReader) comment(at span, text string) {
	key, value, found := strings.Cut(strings.TrimLeft(text, "# \t"), ":")
	if !found || !slices.Contains([]string{"name", "cluster", "lint_ignore"}, key) {
		return
	}
	start := strings.Index(text, key+":") + len(key) + 1
	value = strings.TrimSpace(value)
	start += strings.Index(text[start:], value)
	at.column += utf8.RuneCountInString(text[:start])
	if key == "lint_ignore" {
		code, reason := CutWord(value)
		if message, hint := checkIgnored(code, reason); message != "" {
			r.fail(at, key, message, hint)
			return
		}
		key, value = "lint_ignore "+code, reason
	}
	if first, twice := r.remarks[key]; twice {
		r.fail(at, strings.Fields(key)[0], "the job already has a comment for "+key+", at "+first.at.String(), "remove one. If the first belongs to a commented-out job, add a blank line after that job")
		return
	}
	if r.remarks == nil {
		r.remarks = map[string]remark{}
	}
	r.remarks[key] = remark{text: value, at: at}
}

func (r *crontabReader) fail(at span, field, message, hint string) {
	r.p.fail(r.source.problem(at, field, message, hint))
}

// CutSetting splits a line NAME=value. There may be quotes around both parts
// and blanks around the sign. The value keeps its quotes. text must not be
// empty. If ok is false, the line is not a setting.
func CutSetting(text string) (name, value string, ok bool) {
	if text[0] == '"' || text[0] == '\'' {
		end := strings.IndexByte(text[1:], text[0])
		if end < 0 {
			return "", "", false
		}
		name, text = text[1:1+end], text[2+end:]
	} else {
		end := strings.IndexAny(text, "= \t")
		if end < 0 {
			return "", "", false
		}
		name, text = text[:end], text[end:]
	}
	value, ok = strings.CutPrefix(strings.TrimLeft(text, " \t"), "=")
	return name, strings.Trim(value, " \t"), ok
}

// setting applies a setting to the jobs below.
func (r *crontabReader) setting(at span, name, value string) {
	if message, hint := job.CheckVariable(name, ""); message != "" {
		if !strings.HasPrefix(name, "BELFRY_") {
			name = "" // it may be a line of a key
		}
		r.fail(at, strings.TrimSuffix("env."+name, "."), message, hint)
		return
	}
	if value != "" && (value[0] == '"' || value[0] == '\'') {
		end := strings.IndexByte(value[1:], value[0])
		if end < 0 || end != len(value)-2 {
			r.fail(at, "env."+name, "the quotes of the value do not match", "the closing quote must be at the end of the line")
			return
		}
		value = value[1 : 1+end]
	}
	j := &r.base.job
	switch name {
	case "MAILTO", "MAILFROM":
		return
	case "CRON_TZ":
		value = cmp.Or(r.p.checker.Zone(value).Spelling, value)
		if z := r.p.checker.Zone(value); z.Message != "" {
			r.fail(at, "timezone", z.Message, z.Hint)
			return
		}
		j.Timezone, r.zoneSettled = value, true
		if value == "" {
			j.Timezone = job.DefaultZone
		}
		return
	case "SHELL":
		if value == "" || value[0] != '/' {
			r.fail(at, "env.SHELL", fmt.Sprintf("%q is not the path of a shell", value), "it must begin with /")
			return
		}
		r.shell = value
	case "HOME":
		j.WorkingDir = value
		r.base.places.replace("working_dir", span{line: at.line, column: at.column})
	}
	if _, set := j.Env[name]; !set && len(j.Env) == job.MaxEnv {
		r.fail(at, "env", fmt.Sprintf("has more than %d variables", job.MaxEnv), "keep them in a file that the command reads")
		return
	}
	if j.Env == nil {
		j.Env = map[string]string{}
	}
	j.Env[name] = value
	r.base.places.replace("env."+name, span{line: at.line, column: at.column})
}

// job reads a line that contains a schedule and a command.
func (r *crontabReader) job(at span, text string) {
	when, rest, ok := CutSchedule(text)
	if !ok {
		r.fail(at, "schedule", "the line is neither a job nor a setting", "a job is five fields and a command, a setting NAME=value")
		return
	}
	d, end := r.base.child(at), len(text)-len(rest)
	d.job.Schedule = schedule.Normalise(when)
	d.places.set("schedule", at.part(0, utf8.RuneCountInString(when)))
	behind := at
	behind.column += utf8.RuneCountInString(text[:end])
	if rest == "" {
		r.fail(behind, "command", "is missing", "")
		return
	}
	if when[0] != '@' && IsSixthField(rest) {
		r.fail(behind, "schedule", "a sixth field", "a crontab has five time fields; seconds need a YAML file with seconds: true")
		return
	}
	command, stdin := CutStdin(rest)
	d.job.Command, d.job.Stdin = []string{r.shell, "-c", command}, stdin
	d.places.set("command", behind)
	d.places.set("stdin", behind)
	if strings.Count(rest, "%") > strings.Count(command, "%") {
		d.doubts = []Doubt{{"command", CutAtPercent}}
	}
	d.job.Name = r.slug(command, stdin)
	d.places.set("name", behind)
	if name, ok := r.remarks["name"]; ok {
		d.job.Name = name.text
		d.places.set("name", name.at)
	}
	if cluster, ok := r.remarks["cluster"]; ok {
		d.job.Cluster = cluster.text
		d.places.set("cluster", cluster.at)
	}
	for key, remark := range r.remarks {
		if code, found := strings.CutPrefix(key, "lint_ignore "); found {
			if d.ignored == nil {
				d.ignored = map[string]string{}
			}
			d.ignored[code] = remark.text
			d.places.set("lint_ignore."+code, remark.at)
		}
	}
	if !r.zoneSettled && !strings.HasPrefix(when, "@every") {
		r.p.set.withoutZone, r.zoneSettled = append(r.p.set.withoutZone, r.source.name), true
	}
	r.p.add(d)
}

// CutSchedule splits a crontab's line after five fields or an @ form. Pasted
// blanks, such as no-break spaces, separate fields too. ok is false if the line
// does not begin like a schedule.
func CutSchedule(line string) (when, rest string, ok bool) {
	// A line that begins with a word may be anything, so no message must quote it.
	if line == "" || len(line) > 1 && job.OnlyAlphanumeric(line[:2], "") && line[0] > '9' {
		return "", "", false
	}
	fields, end := 5, 0
	for i := 0; i < fields; i++ {
		if rest = strings.TrimLeftFunc(line[end:], unicode.IsSpace); rest == "" {
			return "", "", false
		}
		word := rest
		if n := strings.IndexFunc(rest, unicode.IsSpace); n >= 0 {
			word = rest[:n]
		}
		switch end = len(line) - len(rest) + len(word); {
		case i == 0 && (word == "@every" || word == "@at"):
			fields = 2
		case i == 0 && word[0] == '@':
			fields = 1
		}
	}
	// Behind an ordinary blank, cron takes a no-break space for a part of the command.
	if rest = strings.TrimLeft(line[end:], " \t"); len(rest) == len(line)-end {
		rest = strings.TrimLeftFunc(rest, unicode.IsSpace)
	}
	return line[:end], rest, true
}

// IsSixthField reports whether what follows five fields begins with another one.
func IsSixthField(rest string) bool {
	word, _ := CutWord(rest)
	return word == "*" || strings.HasPrefix(word, "*/")
}

// UserColumn returns the first word of a crontab's command if it looks like the
// user's name that only system crontabs have, or "".
func UserColumn(command string) string {
	first, rest := CutWord(command)
	next, _ := CutWord(rest)
	switch first {
	case "root", "nobody", "daemon", "www-data", "ubuntu", "ec2-user":
		if next != "" && next[0] != '-' {
			return first
		}
	case "apache", "nginx", "postgres", "mysql", "redis", "admin", "deploy", "backup", "app", "www", "jenkins", "oracle":
		if strings.HasPrefix(next, "/") || next == "cd" || next == "test" { // programs have these names, too
			return first
		}
	case "if", "while", "until", "command", "builtin", "time", "exec", "make", "npm", "yarn", "go", "cargo", "rake", "mvn", "gradle", "echo", "logger":
	default:
		if job.OnlyAlphanumeric(first, "_-") && (next == "cd" && strings.HasPrefix(rest, "cd /") || strings.HasPrefix(rest, "test -")) {
			return first
		}
	}
	return ""
}

// CutWord splits text after its first word and removes the blanks between.
func CutWord(text string) (word, rest string) {
	end := strings.IndexAny(text, " \t")
	if end < 0 {
		return text, ""
	}
	return text[:end], strings.TrimLeft(text[end:], " \t")
}

// CutStdin splits a crontab's command as cron does. The command ends at the
// first % without a backslash before it. The rest is its input, in which every
// further % is a line break; the last line is terminated. Backslashes before a
// % are removed.
func CutStdin(text string) (command, stdin string) {
	b := make([]byte, 0, len(text))
	protected := false
	for i := range len(text) {
		switch ch := text[i]; {
		case ch == '%' && !protected:
			return string(b), stdinOf(text[i+1:])
		case ch == '%':
			b[len(b)-1] = '%'
			protected = false
		default:
			b = append(b, ch)
			protected = ch == '\\' && !protected
		}
	}
	return string(b), ""
}

// stdinOf returns the input after the first %. Unlike in the command, a
// backslash protects a % even if another backslash precedes it.
func stdinOf(text string) string {
	const mark = "\x00" // files never contain it
	s := strings.ReplaceAll(text, `\%`, mark)
	s = strings.ReplaceAll(strings.ReplaceAll(s, "%", "\n"), mark, "%")
	if s != "" && !strings.HasSuffix(s, "\n") {
		s += "\n"
	}
	return s
}

// slug makes a name from the file's name and the command, such as
// "legacy/backup.sh-all-3f2a1c". The hash distinguishes similar commands and
// makes the name independent of other lines. If a command occurs several times,
// the later names get a number.
func (r *crontabReader) slug(command, stdin string) string {
	file := path.Base(r.source.name)
	file = words(file[:strings.LastIndexByte(file, '.')], longestNamePart)
	if file == "" {
		file = "crontab"
	}
	readable := readableName(command)
	// Names appear in notices and metrics. The hash lacks the password too, or it could be guessed from that.
	if harmless := redact.WithoutPasswords(command); readableName(harmless) != readable {
		command, readable = harmless, readableName(harmless)
	}
	sum := sha256.Sum256([]byte(command + "\x00" + stdin))
	name := file + "/" + readable + "-" + hex.EncodeToString(sum[:3])
	r.slugs[name]++
	if n := r.slugs[name]; n > 1 {
		name = fmt.Sprintf("%s-%d", name, n)
	}
	return name
}

// longestNamePart bounds the parts of a name that come from the file's name and from the command.
const longestNamePart = 40

func readableName(command string) string {
	program, args := CutWord(command)
	return cmp.Or(words(path.Base(program)+" "+args, longestNamePart), "job")
}

// words returns the letters, digits, dots and underscores of text, with a dash
// for everything between them, cut to the given length.
func words(text string, longest int) string {
	var b strings.Builder
	gap := false
	for i := range len(text) {
		switch {
		case !job.OnlyAlphanumeric(text[i:i+1], "._"):
			gap = true
			continue
		case gap && b.Len() > 0:
			b.WriteByte('-')
		}
		gap = false
		b.WriteByte(text[i])
		if b.Len() >= longest {
			break
		}
	}
	return strings.Trim(b.String(), "-.")
}
