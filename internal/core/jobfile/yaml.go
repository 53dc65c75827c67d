package jobfile

import (
	"cmp"
	"fmt"
	"iter"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// yamlFile is an opened document of a YAML job file: a mapping with the keys
// clusters, calendars, blackouts, locks, defaults and jobs.
type yamlFile struct {
	source    *source
	root      *node
	clusters  []string
	calendars *node
	blackouts *node
	locks     *node
	defaults  *node
	jobs      *node

	// items is set if the jobs can be read one at a time. Otherwise jobs is.
	items   []yamlfile.Part
	whole   yamlfile.Part
	builder *yamlfile.Builder
}

// openYAML yields the documents of a file with their problems. A document is nil
// if it is invalid YAML.
func openYAML(s *source) iter.Seq2[*yamlFile, []job.Problem] {
	return func(yield func(*yamlFile, []job.Problem) bool) {
		docs, wrong := yamlfile.Documents(s.text)
		if wrong != nil {
			yield(nil, []job.Problem{s.yamlProblem(wrong)})
		} else if len(docs) == 0 {
			yield(nil, []job.Problem{s.problem(span{line: 1, column: 1}, "", "the file contains no jobs", "for a file without jobs, write jobs: []")})
		}
		nodes := 0 // they stay in memory until all files are read
		for _, doc := range docs {
			y, problems := newYAML(s, doc)
			if !yield(y, problems) || y == nil {
				return
			}
			if nodes += y.builder.Nodes; nodes > 2*yamlfile.MaxTokens {
				yield(nil, []job.Problem{s.problem(span{line: doc.Line(), column: 1}, "",
					fmt.Sprintf("the documents have more than %d values outside of indented lists of jobs", 2*yamlfile.MaxTokens),
					`end each with "jobs:", and begin each job with "- " on a new line`)})
				return
			}
		}
	}
}

// newYAML reads a document without its jobs if they can be read one at a time,
// and otherwise all of it. It returns nil if the document is invalid YAML.
func newYAML(s *source, doc yamlfile.Part) (*yamlFile, []job.Problem) {
	y := &yamlFile{source: s, whole: doc, builder: s.newBuilder()}
	head, items, wrong := doc.Split("jobs", MaxJobs)
	if wrong != nil {
		return nil, []job.Problem{s.yamlProblem(wrong)}
	}
	if items != nil {
		root, problems, beyond := y.source.build(y.builder, head)
		if beyond {
			return nil, problems
		}
		// An alias after the list may refer to an anchor in it.
		dangling := slices.ContainsFunc(problems, func(p job.Problem) bool { return p.Message == yamlfile.NoAnchor && p.Line > items[0].Line() })
		jobs := ownValue(root, "jobs")
		emptyList := jobs != nil && jobs.Kind == list && len(jobs.Items) == 0
		noValue := jobs != nil && jobs.Kind == nothing
		noJobsLeft := emptyList || noValue
		if noJobsLeft && !dangling {
			jobs.Kind, y.root, y.items = list, root, items
			return y, problems
		}
		y.builder = s.newBuilder()
	}
	root, problems, _ := y.source.build(y.builder, doc)
	if y.root = root; root == nil {
		return nil, problems
	}
	return y, problems
}

// ownValue returns the value of a key that is written in the mapping n, or nil.
func ownValue(n *node, key string) *node {
	if n == nil {
		return nil
	}
	for _, kv := range n.Pairs {
		if kv.Key.Text == key && !kv.Merged {
			return kv.Value
		}
	}
	return nil
}

// isExtension reports whether a key is one of those that only hold anchors, as in
// the files of Docker Compose.
func isExtension(key string) bool { return strings.HasPrefix(key, "x-") }

// open reads everything that does not depend on other files.
func (y *yamlFile) open() []job.Problem {
	var ps []job.Problem
	fail := func(at span, field, message, hint string) {
		ps = append(ps, y.source.problem(at, field, message, hint))
	}
	keys := []string{"clusters", "calendars", "blackouts", "locks", "defaults", "jobs"}
	if y.root.Kind != mapping {
		fail(y.source.at(y.root), "", "expected a mapping with the keys "+strings.Join(keys, ", ")+", found "+found(y.root), "")
		return ps
	}
	hasJobs, hasOthers := false, false
	for _, kv := range y.root.Pairs {
		switch kv.Key.Text {
		case "clusters":
			hasOthers = true
			y.openClusters(kv, fail)
		case "calendars":
			hasOthers = true
			y.calendars = y.expect(kv, mapping, "names of calendars, each with a list of days", fail)
		case "blackouts":
			hasOthers = true
			y.blackouts = y.expect(kv, list, "write [] for none", fail)
		case "locks":
			hasOthers = true
			y.locks = y.expect(kv, mapping, "names of locks, each with its permits, as in {mysql: 1}", fail)
		case "defaults":
			y.defaults = y.expect(kv, mapping, "write {} for none", fail)
		case "jobs":
			hasJobs = true
			y.jobs = y.expect(kv, list, "write [] for none", fail)
		default:
			if isExtension(kv.Key.Text) || kv.Key.Text == "$schema" {
				continue
			}
			hint := suggest.DidYouMean(kv.Key.Text, keys)
			if _, ok := lookup(new(draft), kv.Key.Text); ok {
				hint = "put the fields of a job into an entry of jobs or into defaults"
			}
			fail(y.source.at(kv.Key), pathOf(kv, ""), "unknown key", hint)
		}
	}
	if !hasJobs && !hasOthers && len(ps) == 0 {
		fail(y.source.at(y.root), "jobs", "is missing", "for a file without jobs, write jobs: []")
	}
	return ps
}

// expect returns the value of kv if it has the given kind. Otherwise it reports
// a problem.
func (y *yamlFile) expect(kv pair, k yamlfile.Kind, hint string, fail func(at span, field, message, hint string)) *node {
	switch {
	case kv.Value == nil: // already reported
		return nil
	case kv.Value.Kind != k:
		fail(y.source.at(kv.Value), kv.Key.Text, fmt.Sprintf("expected %s, found %s", kindName(k), found(kv.Value)), hint)
		return nil
	}
	return kv.Value
}

func (y *yamlFile) openClusters(kv pair, fail func(at span, field, message, hint string)) {
	names := y.expect(kv, list, "remove the key to use the default clusters, "+strings.Join(job.DefaultClusters(), " and "), fail)
	if names == nil {
		return
	}
	if len(names.Items) == 0 {
		fail(y.source.at(names), "clusters", "no cluster is named", "remove the key to use the default clusters, "+strings.Join(job.DefaultClusters(), " and "))
	}
	for i, n := range names.Items {
		field := fmt.Sprintf("clusters[%d]", i)
		if n == nil {
			continue
		}
		if n.Kind != scalar {
			fail(y.source.at(n), field, "expected the name of a cluster, found "+found(n), "")
			continue
		}
		if message, hint := job.CheckClusterName(n.Text, y.clusters); message != "" {
			fail(y.source.at(n), field, message, hint)
			continue
		}
		y.clusters = append(y.clusters, n.Text)
	}
}

func (y *yamlFile) file() *source { return y.source }

func (y *yamlFile) starts() iter.Seq[int] {
	return func(yield func(int) bool) {
		for _, item := range y.items {
			if !yield(item.Line()) {
				return
			}
		}
		if y.jobs != nil {
			yieldFrom(0, y.jobs.Items, func(_ int, n *node) bool { return yield(n.Line) })
		}
	}
}

// read adds the document's jobs to p.
func (y *yamlFile) read(p *parse) {
	r := &reader{source: y.source, spent: p.spent, room: maxExpanded, lookup: p.calendar, zone: p.checker.Zone}
	base := newDraft(y.source, span{line: 1, column: 1})
	base.job.Cluster = p.set.Clusters[0]
	if len(y.clusters) > 0 {
		base.job.Cluster = y.clusters[0]
	}
	if y.defaults != nil {
		r.readDefaults(base, y.defaults)
		defaults := base.child(base.at) // each job reads the local times in its own zone
		p.fail(defaults.resolveJobTimes(p.checker)...)
		p.fail(defaults.checkDefaults(p.checker)...)
	}
	inherited := r.spent - p.spent
	count := len(y.items) + len(cmp.Or(y.jobs, &node{}).Items)
	r.spent += inherited * count
	measured, d := false, &draft{}
	for i, n := range y.eachJob(p) {
		if p.stopped() {
			break
		}
		if n.Kind != mapping {
			p.fail(y.source.problem(y.source.at(n), job.IndexPath("jobs", i), "expected a mapping with the fields of a job, found "+found(n), ""))
			continue
		}
		// If the other jobs are like this one, the file is too long. Measuring them is
		// much cheaper than reading them up to the limit.
		if !measured && y.builder.AliasedBytes*(count-i) > r.room-r.spent {
			if measured = true; y.exceeds(i, r.room-r.spent) {
				r.spent = r.room + 1
			}
		}
		d.startFrom(base, y.source.at(n))
		room := r.readJob(d, n)
		p.fail(r.problems...)
		r.problems, p.spent = r.problems[:0], r.spent
		if !room {
			p.fail(y.source.problem(y.source.at(n), job.IndexPath("jobs", i),
				fmt.Sprintf("with its aliases and defaults expanded, the file is longer than %d MiB", maxExpanded>>20),
				"split it into several files"))
			break
		}
		p.add(d)
	}
	p.fail(r.problems...)
}

// exceeds reports whether the jobs from number n on are larger than room.
func (y *yamlFile) exceeds(n, room int) bool {
	fits := func(_ int, job *node) bool {
		for _, kv := range job.Pairs {
			if kv.Value != nil && !isExtension(kv.Key.Text) {
				room -= kv.Value.Bytes
			}
		}
		return room >= 0
	}
	if y.jobs != nil {
		yieldFrom(n, y.jobs.Items, fits)
	}
	ahead := y.builder.Fork()
	for i := n + 1; i < len(y.items) && room >= 0; i++ {
		root, _, _ := y.source.build(ahead, y.items[i])
		if root == nil {
			break
		}
		yieldFrom(0, root.Items, fits)
	}
	return room < 0
}

// eachJob yields the jobs with their numbers. If an item is invalid YAML, it
// reads the rest of the jobs from the whole file.
func (y *yamlFile) eachJob(p *parse) iter.Seq2[int, *node] {
	return func(yield func(int, *node) bool) {
		if y.jobs != nil {
			yieldFrom(0, y.jobs.Items, yield)
		}
		for i, item := range y.items {
			root, problems, beyond := y.source.build(y.builder, item)
			switch {
			case beyond:
				p.fail(problems...)
				return
			case root == nil, len(root.Items) != 1, root.Items[0] != nil && root.Items[0].Kind == nothing:
				y.rest(p, i, problems, yield)
				return
			}
			p.fail(problems...)
			if p.stopped() {
				return
			}
			if root.Items[0] == nil { // it has been reported
				continue
			}
			if !yield(i, root.Items[0]) {
				return
			}
		}
	}
}

// yieldFrom yields the jobs from number n on.
func yieldFrom(n int, jobs []*node, yield func(int, *node) bool) {
	for i, job := range jobs {
		if i >= n && job != nil && !yield(i, job) {
			return
		}
	}
}

// rest reads the document as a whole and yields the jobs from number n on. If it
// is invalid, this gives the best error message. If it is too long for that, rest
// reports the problems of item n.
func (y *yamlFile) rest(p *parse, n int, ofItem []job.Problem, yield func(int, *node) bool) {
	root, problems, beyond := y.source.build(y.source.newBuilder(), y.whole)
	if beyond && len(ofItem) > 0 {
		problems = ofItem
	} else if beyond {
		problems = []job.Problem{y.source.problem(span{line: y.items[n].Line(), column: 1}, job.IndexPath("jobs", n), "is not a job", "")}
	}
	if p.fail(problems...); root == nil {
		return
	}
	for _, kv := range root.Pairs {
		if kv.Key.Text == "jobs" && kv.Value != nil {
			yieldFrom(n, kv.Value.Items, yield)
		}
	}
}

// checkDefaults reports problems in the defaults, even if no job uses them.
func (d *draft) checkDefaults(c *job.Checker) []job.Problem {
	j := d.job
	j.Name, j.Command, j.Schedule = "defaults", []string{"/bin/sh", "-c", "true"}, "@daily" // each job sets its own
	j.WorkingDir = cmp.Or(j.WorkingDir, "/")                                                // for a relative env_file
	j.LockPermits = c.Locks[j.Lock]
	if j.Each != "" || len(j.Hosts) > 0 || j.StopOnFailure { // each job may add what these require
		j.Each, j.MaxParallel, j.Timeout = cmp.Or(j.Each, job.EachWorker), cmp.Or(j.MaxParallel, 1), cmp.Or(j.Timeout, job.MaxDuration)
	}
	j.DropUnused(&j, func(string) bool { return false })
	c.SetDefaults(&j)
	findings := slices.DeleteFunc(c.Check(&j), func(f job.Finding) bool {
		return d.where(f.Field) == d.at || strings.HasSuffix(f.Field, ".required") // a job may have no schedule
	})
	return d.problems(findings)
}
