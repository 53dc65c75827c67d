package expiry

import (
	"cmp"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
)

const (
	// MaxOfKind is how many warnings of each kind are listed.
	MaxOfKind = 8
	// MaxJobs is how many of its jobs a warning names.
	MaxJobs = 5
)

// List gathers ends, in any order. It keeps only a few names for all jobs that share an end.
type List struct {
	now      time.Time
	compiler *job.Compiler

	ofJobs   map[group]*affected
	signed   map[signer]*affected
	settings []setting
	worded   []Warning
}

// group identifies the jobs of one warning. Each deployment gives its signatures another end, so those have no name and time.
type group struct {
	kind    Kind
	name    string
	at      int64
	expired bool
}

type signer struct{ key, cluster string }

type affected struct {
	firstEnd time.Time
	count    int
	names    []string // the first MaxJobs
}

// Process is a scheduler, worker or server. Only a worker has a Cluster.
type Process struct{ Role, Name, Cluster string }

type setting struct {
	End
	of Process
}

// NewList returns an empty list.
func NewList(now time.Time) *List {
	return &List{now: now, compiler: job.NewCompiler(), ofJobs: map[group]*affected{}, signed: map[signer]*affected{}}
}

// AddJob adds the ends of a job.
func (l *List) AddJob(j *job.Job, appliedAt time.Time) {
	for _, e := range OfJob(l.compiler, j) {
		l.AddEndOfJob(e, j.Name, j.Cluster, appliedAt)
	}
}

// AddEndOfJob adds a result of OfJob.
func (l *List) AddEndOfJob(e End, name, cluster string, appliedAt time.Time) {
	g := group{kind: e.Kind, expired: !e.At.After(l.now)}
	if e.Kind == Signature {
		e.From = appliedAt
		addTo(l.signed, signer{e.Name, cluster}, name, e.At)
	} else {
		g.name, g.at = e.Name, e.At.Unix()
	}
	if e.Near(l.now) {
		addTo(l.ofJobs, g, name, e.At)
	}
}

func addTo[K comparable](groups map[K]*affected, key K, name string, end time.Time) {
	a := groups[key]
	if a == nil {
		a = &affected{firstEnd: end}
		groups[key] = a
	}
	a.count++
	a.firstEnd = instant.Earliest(a.firstEnd, end)
	if i, _ := slices.BinarySearch(a.names, name); i < MaxJobs {
		a.names = slices.Insert(a.names, i, name)
		a.names = a.names[:min(len(a.names), MaxJobs)]
	}
}

// AddFollowers adds the calendars of the jobs that have the due times of others. g may be nil.
func (l *List) AddFollowers(g *job.Graph) {
	if g == nil {
		return
	}
	compiler := l.compiler.Among(g.Job)
	for _, name := range g.Linked() {
		j := g.Job(name)
		if j == nil || j.Follows() == "" || j.Paused {
			continue
		}
		if calendar, at := compiler.CalendarEnd(j); calendar.Name != "" && !calendar.Final {
			l.AddEndOfJob(End{Kind: Calendar, Name: calendar.Name, At: at}, name, j.Cluster, time.Time{})
		}
	}
}

// AddSettings adds what a process has reported.
func (l *List) AddSettings(of Process, near []End) {
	for _, e := range near {
		l.settings = append(l.settings, setting{e, of})
	}
}

// AddReport adds the report of a server, unless that has died.
func (l *List) AddReport(r Report) {
	if l.now.Sub(r.At) < reportValid {
		l.AddSettings(Process{Role: "server", Name: r.Server}, r.Ends)
	}
}

// Add adds warnings about tokens and join files, which have their own rules for when to warn.
func (l *List) Add(warnings ...Warning) { l.worded = append(l.worded, warnings...) }

// JobsEnded returns the number of jobs whose calendars have ended.
func (l *List) JobsEnded() (n int) {
	for g, a := range l.ofJobs {
		if g.kind == Calendar && g.expired {
			n += a.count
		}
	}
	return n
}

// Warnings returns the first MaxOfKind warnings of each kind, the earliest end first, and how many there are of each kind.
func (l *List) Warnings() (first []Warning, totals map[Kind]int) {
	all := slices.Clone(l.worded)
	for g, a := range l.ofJobs {
		all = append(all, a.named(describe(End{Kind: g.kind, Name: g.name, At: a.firstEnd}, Process{})))
	}
	for _, s := range l.settings {
		if s.Kind != TrustedKey {
			all = append(all, describe(s.End, s.of))
		} else if a := l.signed[signer{s.Name, s.of.Cluster}]; a != nil { // after a rotation, the old key is meant to end
			all = append(all, a.named(describe(s.End, s.of)))
		}
	}
	if len(all) == 0 {
		return nil, nil
	}
	slices.SortFunc(all, func(a, b Warning) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.What, b.What), cmp.Compare(a.Remedy, b.Remedy))
	})
	totals = map[Kind]int{}
	for _, w := range all {
		totals[w.Kind]++
		if totals[w.Kind] <= MaxOfKind {
			w.At, w.Expired = w.At.UTC(), !w.At.After(l.now)
			first = append(first, w)
		}
	}
	return first, totals
}

func (a *affected) named(w Warning) Warning {
	w.Jobs, w.JobCount = a.names, a.count
	return w
}
