package importer

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// conversion is the state of converting a systemd timer, or its service.
type conversion struct {
	*unit
	owner   string // whose own systemd runs it, or ""
	remarks []string
}

func (t *conversion) remark(format string, args ...any) {
	t.remarks = append(t.remarks, fmt.Sprintf(format, args...))
}

// timer converts a timer, either whole or not at all: it can only be switched off as a whole.
func (r *reader) timer(f File) {
	t := &conversion{unit: f.timer, owner: f.User}
	if r.seen[f.Name+" "+t.name] {
		return
	}
	r.seen[f.Name+" "+t.name] = true
	if t.name == "anacron.timer" && r.anacron {
		r.replace(t)
		r.remark(f.Name, "Left out: it starts anacron, whose jobs are imported separately.")
		return
	}
	jobs, err := t.jobs(r.blank())
	for _, j := range jobs {
		if problems := check(j.WithDefaults()); len(problems) > 0 {
			err = errors.New(problems[0].String())
		}
	}
	if err != nil {
		r.leaveOut(f.Name, err.Error())
		return
	}
	r.replace(t)
	for _, remark := range t.remarks {
		if strings.HasPrefix(remark, "Not converted: ") {
			r.notes = append(r.notes, f.Name+": "+remark)
		}
	}
	for _, j := range jobs {
		r.add(Entry{From: f.Name, Job: &j, Remarks: t.remarks}, word(t.name))
		t.remarks = []string{"These are further due times of the job above."}
	}
}

// replace notes that jobs now do the work of a timer.
func (r *reader) replace(t *conversion) {
	command := "systemctl disable --now"
	if t.owner != "" {
		command = "systemctl --user disable --now"
	} else if t.from.static[t.name] {
		command = "systemctl mask --now"
	}
	r.timers, r.originals[command] = append(r.timers, t.name), append(r.originals[command], t.name)
}

func (t *conversion) jobs(j job.Job) (jobs []job.Job, err error) {
	events, err := t.events(j.Timezone)
	if err != nil {
		return nil, err
	}
	name, _ := replaceSpecifiers(cmp.Or(t.get("Unit"), stem(t.name)+".service"), t.specifiers(t.owner))
	if path.Ext(name) != ".service" {
		return nil, errors.New("the timer starts " + name + ", which is not a service.")
	}
	if prefix, instance := splitUnitName(t.name); name == templateOf(name) {
		name = stem(name) + cmp.Or(instance, prefix) + ".service"
	}
	u, err := t.from.load(name)
	if err != nil {
		return nil, err
	}
	j.Name, j.Overlap = "timer/"+cmp.Or(word(stem(t.name)), "job"), job.OverlapSkip
	j.Description, _ = replaceSpecifiers(cmp.Or(u.get("Description"), t.get("Description")), u.specifiers(t.owner))
	j.Description = strings.ToValidUTF8(j.Description, "?")
	j.Jitter = t.span("RandomizedDelaySec")
	if j.Action, err = t.action(u); err != nil {
		return nil, err
	}
	for _, e := range events {
		j := j
		e.schedule(&j)
		if j.CatchUp = (job.CatchUp{Policy: job.CatchUpNone}); t.is("Persistent") {
			j.CatchUp = job.CatchUp{Policy: job.CatchUpLast, Window: e.window()}
		}
		jobs = append(jobs, j)
	}
	t.remarkUnused()
	return jobs, nil
}

// events returns when the timer elapses.
func (t *conversion) events(zone string) ([]event, error) {
	var events []event
	var monotonic []string
	known := t.specifiers(t.owner)
	triggers := t.matching(func(name string) bool {
		return name == "OnCalendar" || strings.HasPrefix(name, "On") && strings.HasSuffix(name, "Sec")
	})
	tooMany := errors.New(fmt.Sprint("the timer has more than ", maxEvents, " lines of times, or would become that many jobs."))
	if len(triggers) > maxEvents {
		return nil, tooMany
	}
	for _, o := range triggers {
		value, _ := replaceSpecifiers(o.Value, known)
		if o.Name != "OnCalendar" {
			monotonic = append(monotonic, o.Name+"="+value)
			continue
		}
		e, err := parseEvent(value, zone)
		if err != nil {
			return nil, fmt.Errorf("OnCalendar=%s: %w", value, err)
		}
		t.remark("OnCalendar=%s", value)
		events = append(events, e)
	}
	events, exact := disjoint(events)
	switch counts := strings.Join(monotonic, ", "); {
	case len(events) > maxEvents:
		return nil, tooMany
	case len(events) == 0 && counts == "":
		return nil, errors.New("the timer " + t.name + " never elapses.")
	case len(events) == 0:
		return nil, errors.New("the timer is monotonic (" + counts + "), so it has no due times. Keep it, or write a job with @every.")
	case counts != "":
		t.remark("Not converted: the further, monotonic starts by %s.", counts)
	}
	if len(events) > 1 {
		t.remark("These times take %d jobs. Unlike with systemd, one can start while another still runs.", len(events))
	}
	if !exact {
		t.remark("If two of the lines match the same instant, the command runs twice; systemd runs it once.")
	}
	return events, nil
}

// span returns a setting that is a time span, or 0.
func (t *conversion) span(names ...string) time.Duration {
	d, ok := parseSpan(t.get(names...))
	if !ok {
		t.remark("Not converted: %s=%s, which is not a time span.", names[0], t.get(names...))
	}
	return d
}

// remarkUnused names the settings that the job does without.
func (t *conversion) remarkUnused() {
	names := t.unused()
	if len(names) > 0 {
		t.remark("The job does without these settings of %s:", t.name)
	}
	for line := range slices.Chunk(names, 5) {
		t.remark("  %s", strings.Join(line, " "))
	}
}

// conditions returns lines of a script that end it unless the unit's conditions on files and on the host's name hold.
func (t *conversion) conditions() (script []string) {
	known := t.specifiers(t.owner)
	for code, kind := range []string{"Condition", "Assert"} {
		var required, oneOf []string
		for _, o := range t.matching(func(name string) bool { return strings.HasPrefix(name, kind) }) {
			value, unknown := replaceSpecifiers(o.Value, known)
			value, triggers := strings.CutPrefix(value, "|")
			value, negated := strings.CutPrefix(strings.TrimSpace(value), "!")
			test := shellTest(strings.TrimPrefix(o.Name, kind), strings.TrimSpace(value))
			switch {
			case test == "" || unknown != "":
				t.remark("Not converted: %s=%s. The job runs whether that holds or not.", o.Name, o.Value)
				test = ""
			case negated:
				test = "! " + test
			}
			if triggers {
				oneOf = append(oneOf, test)
			} else if test != "" {
				required = append(required, test)
			}
		}
		if len(oneOf) > 0 && !slices.Contains(oneOf, "") {
			required = append(required, strings.Join(oneOf, " || "))
		}
		for _, test := range required {
			script = append(script, fmt.Sprintf("%s || { echo %s; exit %d; }", test, shellWords("not met: "+test), code))
		}
	}
	return script
}

// shellTest returns the shell's test for a condition, or "" if it has none.
func shellTest(condition, file string) string {
	switch quoted := shellWords(file); condition {
	case "PathExistsGlob":
		if plain := strings.NewReplacer("*", "", "?", "").Replace(file); plain == shellWords(plain) {
			return "ls -d " + file + " >/dev/null 2>&1"
		}
	case "Host":
		if plain := strings.NewReplacer("*", "", "?", "").Replace(file); plain == shellWords(plain) {
			pattern := strings.NewReplacer(".", "[.]", "*", ".*", "?", ".").Replace(file)
			return "{ uname -n; cat /etc/machine-id; } 2>/dev/null | grep -qix -e " + shellWords(pattern)
		}
	case "PathExists":
		return "test -e " + quoted
	case "PathIsDirectory":
		return "test -d " + quoted
	case "PathIsSymbolicLink":
		return "test -L " + quoted
	case "PathIsMountPoint":
		return "mountpoint -q " + quoted
	case "FileNotEmpty":
		return "test -s " + quoted
	case "FileIsExecutable":
		return "test -x " + quoted
	case "DirectoryNotEmpty":
		return "ls -A " + quoted + "/ 2>/dev/null | grep -q ."
	}
	return ""
}
