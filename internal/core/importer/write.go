package importer

import (
	"cmp"
	"maps"
	"slices"
	"strconv"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// YAML returns the table as a job file. The file is valid and contains the jobs
// of the table.
func (t Table) YAML() []byte {
	w := &writer{}
	w.header(t)
	jobs := t.Jobs()
	if c := t.options.Cluster; c != "" && len(jobs) > 0 && !slices.Contains(job.DefaultClusters(), c) {
		w.line(0, "clusters: ["+strconv.Quote(c)+"]\n")
	}
	w.calendars(jobs)
	if len(jobs) == 0 {
		w.line(0, "jobs: []")
	} else {
		w.line(0, "jobs:")
	}
	for _, e := range t.Entries {
		w.entry(e)
	}
	return []byte(w.b.String())
}

type writer struct{ b strings.Builder }

func (w *writer) line(indent int, text string) {
	w.b.WriteString(strings.Repeat(" ", indent) + text + "\n")
}

// comment writes a comment. It replaces characters that a file may not contain.
func (w *writer) comment(indent int, text string) {
	text = strings.Map(func(r rune) rune {
		if unicode.IsControl(r) || r == utf8.RuneError || r == 0xFEFF || r == 0x2028 || r == 0x2029 {
			return ' '
		}
		return r
	}, text)
	w.line(indent, strings.TrimRight("# "+text, " "))
}

// header writes the comments that apply to the whole file.
func (w *writer) header(t Table) {
	w.comment(0, "Written by \"belfry import\". Comments say where each job comes from and what Belfry")
	w.comment(0, "cannot do. Check the file with \"belfry next FILE\" and \"belfry plan -f FILE\". Switch off")
	w.comment(0, "the original jobs before you apply it, because otherwise both run.")
	var host, late bool
	for _, e := range t.Entries {
		host = host || e.Job != nil && e.Job.Timezone == t.options.Zone
		late = late || e.Job != nil && e.Job.CatchUp == job.Default().CatchUp
	}
	if late {
		w.comment(0, "If due times are missed, Belfry runs the last one if it is less than an hour old.")
	}
	if late && t.cron {
		w.comment(0, "cron runs none of them; catch_up: {policy: none} does the same.")
	}
	if late && t.kubernetes {
		w.comment(0, "Kubernetes runs the last missed one however old it is. A longer catch_up window comes closer to that.")
	}
	if t.cron {
		w.comment(0, "A job without PATH gets the worker's, not cron's. A job without user runs as the worker's user.")
		w.comment(0, "Programs such as sudo gain privileges only on a worker with --allow-sudo.")
	}
	if host {
		w.comment(0, "The default time zone of the imported tables is "+t.options.Zone+".")
	}
	for _, name := range slices.Sorted(maps.Keys(t.originals)) {
		w.switchOff(name, t.originals[name])
	}
	w.line(0, "")
}

// switchOff writes the commands that stop the imported timers of a host, and no others.
func (w *writer) switchOff(host string, timers originals) {
	if len(timers) > 0 {
		w.comment(0, "This switches off the imported timers of "+cmp.Or(host, "the host")+":")
	}
	for _, command := range slices.Sorted(maps.Keys(timers)) {
		w.comment(0, "  "+command+" "+terminal.ShellWords(timers[command]...))
	}
}

// calendars defines the calendars that the jobs name.
func (w *writer) calendars(jobs []job.Job) {
	entries := map[string][]string{}
	for _, j := range jobs {
		for _, c := range slices.Concat(j.OnlyOn, j.ExceptOn) {
			entries[c.Name] = strings.Fields(c.Days)
			for _, rule := range c.Rules {
				entries[c.Name] = append(entries[c.Name], "{rrule: "+strconv.Quote(rule.RRule)+"}")
			}
		}
	}
	if len(entries) == 0 {
		return
	}
	w.line(0, "calendars:")
	for _, name := range slices.Sorted(maps.Keys(entries)) {
		w.line(2, name+": ["+strings.Join(entries[name], ", ")+"]")
	}
	w.line(0, "")
}

func (w *writer) entry(e Entry) {
	w.line(0, "")
	w.comment(2, e.From)
	for _, k := range e.Kept {
		w.comment(2, "| "+k)
	}
	for _, r := range e.Remarks {
		w.comment(2, r)
	}
	if e.Job != nil {
		w.b.WriteString(jobfile.YAMLEntry(*e.Job))
	}
}
