package jobfile

import (
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// File is a job file. Name is its path as given by the user. Its ending
// determines the format (see FileEndings). Beside marks a
// file that is not a job file but that one refers to (see References); it may
// be given several times.
type File struct {
	Name   string
	Data   []byte
	Beside bool
	// Exact keeps two things that the YAML parser drops: tabs in values without quotes, and
	// blanks at the end of a |- block. The editor sets it. Files do not, because the versions and
	// signatures of their jobs would change.
	Exact bool
}

// Set is the content of several job files: all clusters in the order in which
// they are mentioned, and all jobs in the order of the files. The jobs have
// their defaults, and their Source is the file's name.
type Set struct {
	Clusters []string
	Jobs     []job.Job

	// marks and doubts are by job, and invalid has the jobs that are left out. Parse sets only doubts.
	marks   map[string]mark
	doubts  map[string][]Doubt
	invalid map[string]bool
	// impliedWindows has the jobs for which ImpliesWindow is true.
	impliedWindows map[string]bool
	// withoutZone has the crontabs with a job above any CRON_TZ.
	withoutZone []string
}

// Parse reads job files. If there is any problem, it returns an empty set and
// Problems, which contains all problems of all files.
func Parse(files []File) (Set, error) {
	p := newParse()
	p.read(files)
	if problems := p.found(); len(problems) > 0 {
		return Set{}, problems
	}
	return p.set, nil
}

// ParseAll reads job files like Parse, but it also returns the valid jobs if
// there are problems, and it remembers positions (see Set.Position).
func ParseAll(files []File) (Set, job.Problems) {
	p := newParse()
	p.set.marks, p.set.invalid = map[string]mark{}, map[string]bool{}
	p.read(files)
	return p.set, p.found()
}

func newParse() *parse {
	return &parse{
		named: map[string]named{}, files: map[string]bool{}, locks: map[string]lockDefinition{},
		calendars: map[string]*definition{}, icals: map[string]*icalFile{}, said: map[job.Problem]bool{},
	}
}

// read opens all files first, because some parts depend on other files.
func (p *parse) read(files []File) {
	for _, f := range files {
		if p.open(f); p.jobs > MaxJobs {
			return
		}
	}
	if p.set.Clusters == nil {
		p.set.Clusters = job.DefaultClusters()
	}
	p.checker = job.NewChecker(p.set.Clusters)
	p.checker.Locks = map[string]int{}
	for name, lock := range p.locks {
		p.checker.Locks[name] = lock.permits
	}
	p.readCalendars()
	for _, d := range p.documents {
		if y, ok := d.(*yamlFile); ok {
			p.openBlackouts(y)
		}
	}
	for i, d := range p.documents {
		p.documents[i] = nil // its text is freed once it is read
		if d.file() != p.reading {
			p.reading, p.earlier, p.spent = d.file(), p.failures(), 0
		}
		if !p.stopped() {
			d.read(p)
		}
	}
}

// parse is the state of a call of Parse. It opens all files before it reads the
// first job, because it must know all clusters.
type parse struct {
	set       Set
	problems  job.Problems
	said      map[job.Problem]bool // reported so far; a problem in the defaults would occur for every job
	left      int                  // how many problems at least were not reported because of the limit
	jobs      int                  // in the opened documents, valid or not
	documents []document
	checker   *job.Checker
	named     map[string]named
	files     map[string]bool
	locks     map[string]lockDefinition

	reading *source // the file whose jobs are being read
	earlier int     // the failures before it
	spent   int     // its size so far, with aliases and defaults written out

	calendars map[string]*definition
	order     []string // of the calendars, as defined
	dates     int      // in all calendars so far
	days      int      // what they have expanded to
	barren    int      // rules that match no day
	icals     map[string]*icalFile
	windows   []windows
}

// document is an opened crontab or YAML document. starts yields the line of each
// of its jobs, and read adds them to p.
type document interface {
	file() *source
	starts() iter.Seq[int]
	read(p *parse)
}

// named is the place where a job's name was first used.
type named struct {
	file string
	at   span
}

func (p *parse) fail(problems ...job.Problem) {
	for _, found := range problems {
		switch {
		case p.said[found]:
		case len(p.problems) < job.MaxProblems:
			p.said[found] = true
			p.problems = append(p.problems, found)
		default:
			p.left++
		}
	}
}

// failures returns the number of problems so far.
func (p *parse) failures() int { return len(p.problems) + p.left }

// found returns the problems, sorted by file and position.
func (p *parse) found() job.Problems {
	p.problems.Sort()
	if p.left > 0 {
		last := p.problems[len(p.problems)-1]
		p.problems = append(p.problems, job.Problem{
			File: last.File, Line: last.Line, Column: last.Column,
			Message: "too many problems; the rest are not shown", Hint: "correct these first",
		})
	}
	return p.problems
}

func (p *parse) open(f File) {
	if f.Beside {
		if p.icals[f.Name] == nil {
			p.icals[f.Name] = &icalFile{File: f}
		}
		return
	}
	if p.files[f.Name] {
		p.fail(job.Problem{File: f.Name, Message: "the file is given twice"})
		return
	}
	p.files[f.Name] = true
	if !IsFileName(f.Name) {
		p.fail(job.Problem{File: f.Name, Message: "not the name of a job file", Hint: "it must end in one of " + strings.Join(FileEndings(), ", ")})
		return
	}
	s, problem := newSource(f)
	if problem != nil {
		p.fail(*problem)
		return
	}
	if IsCrontab(f.Name) {
		p.include(&crontab{source: s})
		return
	}
	for y, problems := range openYAML(s) {
		if p.fail(problems...); y == nil {
			continue
		}
		if p.include(y); p.jobs > MaxJobs {
			return
		}
		p.fail(y.open()...)
		p.openCalendars(y)
		p.openLocks(y)
		for _, cluster := range y.clusters {
			if !slices.Contains(p.set.Clusters, cluster) {
				p.set.Clusters = append(p.set.Clusters, cluster)
			}
		}
	}
}

// include adds a document and counts its jobs, so that too many are refused
// before the first is read.
func (p *parse) include(d document) {
	p.documents = append(p.documents, d)
	for line := range d.starts() {
		if p.jobs++; p.jobs > MaxJobs {
			p.fail(d.file().problem(span{line: line, column: 1}, "", fmt.Sprintf("the files hold more than %d jobs", MaxJobs), "move some jobs to another installation"))
			return
		}
	}
}

// stopped reports whether the current file is beyond a limit.
func (p *parse) stopped() bool {
	return p.failures()-p.earlier > job.MaxProblems || p.spent > maxExpanded
}

// add checks a draft and adds it to the set.
func (p *parse) add(d *draft) {
	p.fail(d.resolveJobTimes(p.checker)...)
	if extra := p.blackoutsOf(d.job.Cluster); len(extra) > 0 {
		d.job.Blackouts = slices.Concat(d.job.Blackouts, extra)
	}
	wrong := d.finish(p.checker)
	p.fail(wrong...)
	name := d.job.Name
	if name == "" || d.broken["name"] {
		return
	}
	at := d.where("name")
	if first, taken := p.named[name]; taken {
		if first == (named{file: d.source.name, at: at}) {
			at = d.at // the same text, merged into two jobs
		}
		p.fail(d.source.problem(at, "name", fmt.Sprintf("a second job is named %q", name),
			fmt.Sprintf("the first is at %s:%s", first.file, first.at)))
		return
	}
	p.named[name] = named{file: d.source.name, at: at}
	if p.set.marks != nil {
		if len(wrong)+len(d.broken) > 0 {
			p.set.invalid[name] = true
			return // the job is not what its author meant
		}
		p.set.marks[name] = mark{file: d.source.name, at: d.at, places: slices.Clone(d.places), defaults: d.defaults, ignored: d.ignored}
	}
	if len(d.doubts) > 0 {
		if p.set.doubts == nil {
			p.set.doubts = map[string][]Doubt{}
		}
		p.set.doubts[name] = d.doubts
	}
	if d.impliesWindow {
		if p.set.impliedWindows == nil {
			p.set.impliedWindows = map[string]bool{}
		}
		p.set.impliedWindows[name] = true
	}
	if len(p.problems) == 0 || p.set.marks != nil { // Parse returns no jobs with problems
		if p.set.Jobs == nil {
			p.set.Jobs = make([]job.Job, 0, p.jobs)
		}
		p.set.Jobs = append(p.set.Jobs, d.job)
	}
}

// ImpliesWindow reports whether the file of j states no catch_up, and its start_deadline has shortened the window.
func (s *Set) ImpliesWindow(j *job.Job) bool { return s.impliedWindows[j.Name] }
