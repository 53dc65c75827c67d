package importer

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// Kind is the format of a file.
type Kind string

// The kinds. A system's table names a user in each line, and a user's table
// does not. A script is a file in a folder that run-parts runs.
const (
	UserTable   Kind = "user"
	SystemTable Kind = "system"
	Script      Kind = "script"
	Anacrontab  Kind = "anacron"
	Manifest    Kind = "kubernetes"
	Timer       Kind = "timer" // only a Host makes such files
)

// File is an input file. Name is its path as people know it, which becomes part
// of the jobs' names.
type File struct {
	Name string
	Kind Kind

	// User is the owner of a UserTable or a Timer, or empty.
	User string

	// Executable says whether a Script has execute permission.
	Executable bool

	// Unread says that Debian's cron does not read a SystemTable because of its
	// name. It needs no Data.
	Unread bool

	// LeftOut is a sentence that says why the file is not imported, or empty.
	LeftOut string

	Data []byte

	timer    *unit
	found    bool              // whether a Host found it; if it is no text, it is then left out
	cronie   bool              // whether cron and run-parts accept dots in names
	doubt    string            // why cron may have ignored it
	private  bool              // whether the host keeps it from its users
	inherits []string          // the variables that PAM gives its jobs
	users    map[string]string // those of /etc/passwd, if that is known
}

// Options contains what the files do not say.
type Options struct {
	// Zone is the host's time zone, in which its tables are read; the default
	// is UTC. Manifests have their own zones.
	Zone string

	// Cluster is the cluster of all jobs. If it is empty, the job file does not
	// name one.
	Cluster string

	// KubernetesJobs makes the job of a CronJob run the CronJob's own template in
	// Kubernetes, instead of its command on a worker.
	KubernetesJobs bool

	// ScriptNames names the job of a line after its script, not after an interpreter or a preparing command.
	ScriptNames bool

	// MailOutput makes MAILTO notify of output too, not only of failed runs.
	MailOutput bool

	// ScheduleLists makes one job with a list of schedules of a timer with several OnCalendar lines.
	ScheduleLists bool
}

// Table is the result: jobs, and remarks about lines that could not become
// jobs.
type Table struct {
	Entries []Entry
	// Notes name the files that are empty or left out, or that a daemon would not have read as they
	// are saved. They are not part of the job file, which is the same for every encoding.
	Notes []string
	// Private says that some jobs come from tables that not every user may read.
	Private          bool
	options          Options
	cron, kubernetes bool                 // which kinds of sources there were
	originals        map[string]originals // by host; the only one has no name
}

// originals are the imported timers of a host, by the command that switches them off.
type originals map[string][]string

// Entry is a job with its comments, or only comments.
type Entry struct {
	// From is where the entry comes from, as "file:line" or "file".
	From string

	// Job is nil if the line could not become a job. All its fields are filled
	// in, except possibly the cluster.
	Job *job.Job

	// Kept contains the comments that people had written above the line.
	Kept []string

	// Remarks say what could not be converted or has a different meaning.
	Remarks []string
}

// Jobs returns the jobs of the table.
func (t Table) Jobs() []job.Job {
	var jobs []job.Job
	for _, e := range t.Entries {
		if e.Job != nil {
			jobs = append(jobs, *e.Job)
		}
	}
	return jobs
}

// MaxFile limits a file, in bytes.
const MaxFile = 8 << 20

// Read converts files. It returns an error if a file is not text or not YAML, or if
// the result would be beyond the limits of a job file.
func Read(files []File, o Options) (Table, error) {
	if o.Zone == "" {
		o.Zone = "UTC"
	}
	r := newReader(o)
	files = slices.Clone(files)
	for i, f := range files {
		var err error
		if files[i].Data, err = r.decode(f); err != nil && f.found {
			files[i].LeftOut = err.Error()
		} else if err != nil {
			return Table{}, err
		}
		if files[i].LeftOut != "" {
			continue
		}
		switch f.Kind {
		case Script:
			r.folders[folder(f.Name)] = true
			r.noteScriptList(f)
		case Anacrontab, SystemTable:
			r.anacron = r.anacron || f.Kind == Anacrontab
			r.findDisabledParts(files[i])
		case UserTable, Manifest, Timer:
		}
	}
	// Timers come first, because some of cron's jobs step aside for them. Scripts come last,
	// because the other files say when they run.
	order := map[Kind]int{Timer: -1, Script: 1}
	slices.SortStableFunc(files, func(a, b File) int { return order[a.Kind] - order[b.Kind] })
	for _, f := range files {
		if err := r.file(f); err != nil {
			return Table{}, err
		}
		if r.full() {
			return Table{}, fmt.Errorf("%s: the job file would be longer than %d MiB; import fewer jobs at a time", f.Name, jobfile.MaxFile>>20)
		}
	}
	has := func(kinds ...Kind) bool {
		return slices.ContainsFunc(files, func(f File) bool { return slices.Contains(kinds, f.Kind) })
	}
	return Table{
		Entries: r.entries, Notes: r.notes, options: o, originals: map[string]originals{"": r.originals},
		Private:    slices.ContainsFunc(files, func(f File) bool { return f.private && f.Kind == UserTable }),
		kubernetes: has(Manifest), cron: has(UserTable, SystemTable, Script, Anacrontab),
	}, nil
}

// decode returns the text of a file, or an error with its position if it is none.
// Scripts may contain anything.
func (r *reader) decode(f File) ([]byte, error) {
	if f.Kind == Script || f.Kind == Timer || f.LeftOut != "" {
		return f.Data, nil
	}
	if len(f.Data) > MaxFile {
		return nil, fmt.Errorf("%s: the file is %d MiB long, more than %d MiB", f.Name, len(f.Data)>>20, MaxFile>>20)
	}
	text := textfile.Decode(f.Data)
	if before, _, found := bytes.Cut(text, []byte{0}); found {
		return nil, fmt.Errorf("%s:%d: found a NUL byte, so this is not a text file (%s)", f.Name, 1+bytes.Count(before, []byte("\n")), textfile.NULHint)
	}
	switch {
	case len(text) == 0 && !f.Unread:
		r.notes = append(r.notes, f.Name+": the file is empty")
	case f.Kind == Manifest || f.Unread:
	case bytes.Count(text, []byte("\n")) > jobfile.MaxJobs:
		return nil, fmt.Errorf("%s: the table has more than %d lines", f.Name, jobfile.MaxJobs)
	case !bytes.Equal(text, f.Data):
		r.notes = append(r.notes, f.Name+": cron does not understand this file's byte order mark or carriage returns, so these jobs may not have run as they will here")
	case text[len(text)-1] != '\n':
		r.notes = append(r.notes, f.Name+": the last line does not end with a newline, so cron may have ignored it or the whole file")
	}
	return text, nil
}

// reader is the state of a call of Read.
type reader struct {
	options Options
	entries []Entry
	notes   []string
	zones   map[string]string
	names   map[string]int
	size    int // of the entries in the job file, at least

	folders   map[string]bool   // folders that contain the scripts
	parts     map[string]part   // what starts the scripts of a folder
	disabled  map[string]string // the comments that did so once, as "file:line"
	unsplit   map[string]string // the lines that run a folder and stay as they are, likewise
	startedBy map[string]string // the first imported timer of each service
	anacron   bool              // whether anacron's table is among the files
	seen      map[string]bool   // timers, which several sources may lead to
	timers    []string          // the imported ones
	originals originals

	scriptLists map[string][]string // the lines of each jobs.allow and jobs.deny, by its path
}

func newReader(o Options) *reader {
	return &reader{
		options: o, names: map[string]int{}, zones: map[string]string{}, parts: map[string]part{},
		folders: map[string]bool{}, seen: map[string]bool{}, originals: originals{}, disabled: map[string]string{},
		unsplit: map[string]string{}, startedBy: map[string]string{}, scriptLists: map[string][]string{},
	}
}

// full reports whether the job file would be too long to be read.
func (r *reader) full() bool { return r.size > jobfile.MaxFile }

func (r *reader) append(e Entry) {
	const indent = len("  # \n")
	for _, line := range slices.Concat([]string{e.From}, e.Kept, e.Remarks) {
		r.size += indent + len(line)
	}
	if e.Job != nil {
		r.size += job.Bytes(e.Job) + indent*(len(e.Job.Env)+len(e.Job.Command))
	}
	r.entries = append(r.entries, e)
}

func (r *reader) file(f File) error {
	if f.Kind == UserTable && isUnit(f.Data) {
		f.LeftOut = "it is a systemd unit. To import a service, import its timer, whose file must be named NAME.timer."
	}
	if f.LeftOut != "" {
		r.leaveOut(f.Name, f.LeftOut)
		return nil
	}
	if f.Unread {
		r.remark(f.Name, "Left out: Debian's cron does not read a file with this name.", "  cronie does; to import the file, name it.")
		return nil
	}
	switch f.Kind {
	case UserTable, SystemTable:
		if f.doubt != "" {
			r.remark(f.Name, f.doubt)
			r.notes = append(r.notes, f.Name+": "+f.doubt)
		}
		r.crontab(f)
	case Anacrontab:
		r.anacrontab(f)
	case Manifest:
		return r.manifest(f)
	case Script:
		r.script(f)
	case Timer:
		r.timer(f)
	}
	return nil
}

func isUnit(text []byte) bool {
	for line := range bytes.Lines(text) {
		if line = bytes.TrimSpace(line); string(line) == "[Timer]" || string(line) == "[Service]" {
			return true
		}
	}
	return false
}

// leaveOut says in the job file and in the notes why something is not imported.
func (r *reader) leaveOut(from, why string) {
	r.remark(from, "Left out: "+why)
	r.notes = append(r.notes, from+": left out: "+why)
}

// blank returns a job with defaults, in the host's time zone.
func (r *reader) blank() job.Job {
	j := job.Default()
	j.Timezone = r.options.Zone
	j.Cluster = r.options.Cluster
	return j
}

// hostJob is like blank for a job whose command outlives its worker, as it does a restart of cron or systemd.
func (r *reader) hostJob() job.Job {
	j := r.blank()
	j.OnWorkerExit = job.ExitKeep
	return j
}

// tableJob is like hostJob for a job of cron, which leaves alone what a command starts.
func (r *reader) tableJob() job.Job {
	j := r.hostJob()
	j.Linger = true
	return j
}

// remark adds comments that do not belong to a job.
func (r *reader) remark(from string, remarks ...string) {
	r.append(Entry{From: from, Remarks: remarks})
}

// add validates a job and adds it under a unique name. If it is invalid, add
// writes a comment with origin, the original text, instead.
func (r *reader) add(e Entry, origin string) {
	j := e.Job.WithDefaults()
	j.Name = r.unique(j.Name)
	if zone := r.zone(j.Timezone); zone != j.Timezone {
		e.Remarks = append(e.Remarks, fmt.Sprintf("The time zone is spelt %s; the original's scheduler does not know %s.", zone, j.Timezone))
		j.Timezone = zone
	}
	problems := check(j, origin)
	e.Job = &j
	if j.User != "root" && slices.ContainsFunc(strings.Fields(strings.Join(j.Command, " ")), func(w string) bool { return base(w) == "sudo" }) {
		r.notes = append(r.notes, e.From+": sudo only works on a worker with --allow-sudo")
	}
	if len(problems) > 0 {
		r.names[j.Name]--
		e.Job = nil
		r.notes = append(r.notes, e.From+": left out: cannot be converted to a valid job. See the comment in the output")
		e.Remarks = append([]string{"Left out: " + origin}, e.Remarks...)
		for _, p := range problems {
			e.Remarks = append(e.Remarks, "  "+p.String())
		}
	}
	r.append(e)
}

// check returns what keeps a job, which was made from the texts, out of a job file.
func check(j job.Job, texts ...string) []job.Problem {
	j.Cluster = cmp.Or(j.Cluster, job.DefaultClusters()[0])
	problems := j.Validate()
	if !utf8.ValidString(strings.Join(texts, " ")) || !validText(j) {
		problems = append(problems, job.Problem{Message: "it contains bytes that are not UTF-8"})
	}
	return problems
}

// zone returns the name of a time zone as the IANA data spells it.
func (r *reader) zone(name string) string {
	if _, known := r.zones[name]; !known {
		r.zones[name] = cmp.Or(tzdata.Spelling(name), name)
	}
	return r.zones[name]
}

// checkVariable returns why a job cannot have a variable, or "".
func checkVariable(name, value string) string {
	if wrong := job.CheckEnv(map[string]string{name: value}); len(wrong) > 0 {
		return wrong[0].Message
	}
	return ""
}

// validText reports whether all text of a job is UTF-8.
func validText(j job.Job) bool {
	texts := append([]string{j.Schedule, j.Stdin, j.User, j.WorkingDir}, j.Command...)
	for name, value := range j.Env {
		texts = append(texts, name, value)
	}
	for _, text := range texts {
		if !utf8.ValidString(text) {
			return false
		}
	}
	return true
}

// unique returns the name, with a number if it is already used.
func (r *reader) unique(name string) string {
	const room = 10 // for the number
	name = name[:min(len(name), job.MaxName-room)]
	r.names[name]++
	n := r.names[name]
	for n > 1 {
		numbered := fmt.Sprintf("%s-%d", name, n)
		if r.names[numbered] == 0 {
			r.names[numbered]++
			return numbered
		}
		n++
	}
	return name
}

// at returns the position of a line.
func at(file string, line int) string { return fmt.Sprintf("%s:%d", file, line) }

// base returns the last part of a path.
func base(path string) string { return path[strings.LastIndexByte(path, '/')+1:] }

// folder returns the folder of a file.
func folder(path string) string { return path[:max(strings.LastIndexByte(path, '/'), 0)] }

// word turns a text into a part of a job's name: its letters, digits, dots and
// underscores, with a dash for everything between them.
func word(text string) string {
	const longest = 60
	var b strings.Builder
	gap := false
	for i := 0; i < len(text) && b.Len() < longest; i++ {
		c := text[i]
		if (c < 'a' || c > 'z') && (c < 'A' || c > 'Z') && (c < '0' || c > '9') && c != '.' && c != '_' {
			gap = true
			continue
		}
		if gap && b.Len() > 0 {
			b.WriteByte('-')
		}
		gap = false
		b.WriteByte(c)
	}
	return strings.Trim(b.String(), ".-")
}
