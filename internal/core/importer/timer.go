package importer

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"
	"time"

	sdunit "github.com/coreos/go-systemd/v22/unit"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// conversion is the state of converting a systemd timer, or its service.
type conversion struct {
	*unit
	owner    string // whose own systemd runs it, or ""
	remarks  []string
	warnings []string // the remarks that are also notes
	service  string   // the one that a timer starts
	lists    bool     // Options.ScheduleLists
}

func (t *conversion) remark(format string, args ...any) {
	t.remarks = append(t.remarks, fmt.Sprintf(format, args...))
}

// warn remarks on a difference that the user must not overlook.
func (t *conversion) warn(format string, args ...any) {
	t.remark(format, args...)
	t.warnings = append(t.warnings, fmt.Sprintf(format, args...))
}

// timer converts a timer, either whole or not at all: it can only be switched off as a whole.
func (r *reader) timer(f File) {
	t := &conversion{unit: f.timer, owner: f.User, lists: r.options.ScheduleLists}
	if r.seen[f.Name+" "+t.name] {
		return
	}
	r.seen[f.Name+" "+t.name] = true
	if t.name == "anacron.timer" && r.anacron {
		r.replace(t)
		if service := "anacron.service"; len(t.from.wantedBy[service]) > 0 { // Debian also starts it at each boot
			r.switchOff(t, service)
		}
		r.remark(f.Name, "Left out: it starts anacron, whose jobs are imported separately.")
		return
	}
	jobs, err := t.jobs(r.hostJob())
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
	if other := r.startedBy[t.service]; other != "" {
		t.warn("%s starts the same service. Unlike with systemd, the job of one can start while the other's still runs.", other)
	} else {
		r.startedBy[t.service] = t.name
	}
	for _, warning := range t.warnings {
		r.notes = append(r.notes, f.Name+": "+warning)
	}
	for _, j := range jobs {
		r.add(Entry{From: f.Name, Job: &j, Remarks: t.remarks}, word(t.name))
		t.remarks = []string{"These are further due times of the job above."}
	}
}

// replace notes that jobs now do the work of a timer.
func (r *reader) replace(t *conversion) {
	r.timers = append(r.timers, t.name)
	r.switchOff(t, t.name)
}

// switchOff adds a unit to those that the head of the job file stops.
func (r *reader) switchOff(t *conversion, name string) {
	command := "systemctl disable --now"
	if t.owner != "" {
		command = "systemctl --user disable --now"
	} else if t.from.static[name] {
		command = "systemctl mask --now"
	}
	r.originals[command] = append(r.originals[command], name)
}

func (t *conversion) jobs(j job.Job) (jobs []job.Job, err error) {
	var events []eventList
	every := t.interval()
	if every > 0 {
		t.warn("The timer counts from its last start. The job has the same interval at fixed times, and no extra start after a boot.")
	} else if events, err = t.events(j.Timezone); err != nil {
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
	t.service = u.name
	j.Name, j.Overlap = "timer/"+cmp.Or(word(stem(t.name)), "job"), job.OverlapSkip
	j.Description, _ = replaceSpecifiers(cmp.Or(u.get("Description"), t.get("Description")), u.specifiers(t.owner))
	j.Description = strings.ToValidUTF8(j.Description, "?")
	j.Jitter = t.span("RandomizedDelaySec")
	if j.Action, err = t.action(u); err != nil {
		return nil, err
	}
	if every > 0 {
		j.Schedule, j.CatchUp = "@every "+strings.NewReplacer("h0m0s", "h", "m0s", "m").Replace(every.String()), job.CatchUp{Policy: job.CatchUpLast, Window: every}
		jobs = append(jobs, j)
	}
	for _, e := range events {
		j := j
		e.schedule(&j)
		if j.CatchUp = (job.CatchUp{Policy: job.CatchUpLast, Window: restartTakes}); t.is("Persistent") {
			j.CatchUp = job.CatchUp{Policy: job.CatchUpLast, Window: e.window()}
		}
		jobs = append(jobs, j)
	}
	t.remarkUnused()
	return jobs, nil
}

// restartTakes is how long a timer without Persistent catches up. Under systemd, it would not have missed
// a time because Belfry restarts or the centre reboots.
const restartTakes = 10 * time.Minute

// triggers returns the settings that make the timer elapse.
func (t *conversion) triggers() []*sdunit.UnitOption {
	return t.matching(func(name string) bool {
		return name == "OnCalendar" || strings.HasPrefix(name, "On") && strings.HasSuffix(name, "Sec")
	})
}

// interval returns the time from start to start if the timer begins by itself and then only repeats, and otherwise 0.
func (t *conversion) interval() (every time.Duration) {
	begins := false
	for _, o := range t.triggers() {
		switch d, ok := parseSpan(o.Value); {
		case ok && slices.Contains([]string{"OnBootSec", "OnStartupSec", "OnActiveSec"}, o.Name):
			begins = true
		case o.Name == "OnUnitActiveSec" && every == 0 && d%time.Second == 0:
			every = d
		default:
			return 0
		}
	}
	if !begins {
		return 0
	}
	return every
}

// events returns when the timer elapses, with a list for each job.
func (t *conversion) events(zone string) ([]eventList, error) {
	var events []event
	var monotonic []string
	known := t.specifiers(t.owner)
	triggers := t.triggers()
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
	lists, exact := splitIntoJobs(events, t.lists)
	switch counts := strings.Join(monotonic, ", "); {
	case len(lists) > maxEvents:
		return nil, tooMany
	case len(lists) == 0 && counts == "":
		return nil, errors.New("the timer " + t.name + " never elapses.")
	case len(lists) == 0:
		return nil, errors.New("the timer is monotonic (" + counts + "), so it has no due times. Keep it, or write a job with @every.")
	case counts != "":
		t.warn("Not converted: the further, monotonic starts by %s.", counts)
	}
	if len(lists) > 1 {
		t.warn("These times need %d jobs. Unlike with systemd, one can start while another still runs.", len(lists))
	}
	if !exact {
		t.warn("If two of the lines match the same instant, the command runs twice; systemd runs it once.")
	}
	return lists, nil
}

// span returns a setting that is a time span, or 0.
func (t *conversion) span(names ...string) time.Duration {
	d, ok := parseSpan(t.get(names...))
	if !ok {
		t.warn("Not converted: %s=%s, which is not a time span.", names[0], t.get(names...))
	}
	return d
}

// remarkUnused names the settings that the job does without.
func (t *conversion) remarkUnused() {
	names := t.unused()
	if len(names) > 0 {
		t.remark("The job does not use these settings of %s:", t.name)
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
				t.warn("Not converted: %s=%s. The job runs whether that holds or not.", o.Name, o.Value)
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
			script = append(script, fmt.Sprintf("%s || { echo %s; exit %d; }", test, terminal.ShellWords("not met: "+test), code))
		}
	}
	return script
}

// shellTest returns the shell's test for a condition, or "" if it has none.
func shellTest(condition, file string) string {
	switch quoted := terminal.ShellWords(file); condition {
	case "PathExistsGlob":
		if plain := strings.NewReplacer("*", "", "?", "").Replace(file); plain == terminal.ShellWords(plain) {
			return "ls -d " + file + " >/dev/null 2>&1"
		}
	case "Host":
		if plain := strings.NewReplacer("*", "", "?", "").Replace(file); plain == terminal.ShellWords(plain) {
			pattern := strings.NewReplacer(".", "[.]", "*", ".*", "?", ".").Replace(file)
			return "{ uname -n; cat /etc/machine-id; } 2>/dev/null | grep -qix -e " + terminal.ShellWords(pattern)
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
