package read

import (
	"context"
	"maps"
	"sync"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Links are the current jobs that have needs or are needed, without their actions.
type Links struct {
	// Graph has those that the principal may see. A hidden job looks like a missing one.
	Graph *job.Graph
	all   *job.Graph
}

// Compiler returns a compiler that knows the due times of followers, also of those that follow a
// hidden job.
func (l Links) Compiler() *job.Compiler { return job.NewCompiler().Among(l.all.Job) }

// Links returns the jobs that have needs or are needed.
func (d *Reader) Links(ctx context.Context) (l Links, err error) {
	err = d.view(ctx, func(q *snapshot) error {
		if l.all, err = q.file.links.get(q); err != nil {
			return err
		}
		if l.Graph = l.all; q.visibility != nil {
			l.Graph = job.NewGraph(func(yield func(*job.Job) bool) {
				for _, name := range l.all.Linked() {
					if j := l.all.Job(name); j != nil && q.visibility.Job(name) && !yield(j) {
						return
					}
				}
			})
		}
		return nil
	})
	return l, err
}

// linkCache keeps the graph until a job changes, because reading it decodes the linked definitions.
type linkCache struct {
	mu     sync.Mutex
	folded int64 // see snapshot.foldedJobs
	graph  *job.Graph
}

func (c *linkCache) get(q *snapshot) (*job.Graph, error) {
	folded, err := q.foldedJobs()
	if err != nil {
		return nil, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.graph != nil && c.folded == folded {
		return c.graph, nil
	}
	jobs, needed := map[string]*job.Job{}, map[string]bool{}
	read := func(scan func(...any) error) error {
		var body []byte
		if err := scan(&body); err != nil {
			return err
		}
		j, err := model.DefinitionOf(body)
		j.Action, jobs[j.Name] = job.Action{}, &j
		for _, need := range j.Needs {
			needed[need.Job] = true
		}
		return err
	}
	const bodies = "SELECT body FROM jobs JOIN contents USING (digest) WHERE "
	if err := q.each(bodies+"name IN (SELECT name FROM traits WHERE has_needs)", nil, read); err != nil {
		return nil, err
	}
	maps.DeleteFunc(needed, func(name string, _ bool) bool { return jobs[name] != nil })
	if err := q.each(bodies+"name IN (SELECT key FROM json_each(?))", []any{model.JSONText(needed)}, read); err != nil {
		return nil, err
	}
	c.folded, c.graph = folded, job.NewGraph(maps.Values(jobs))
	return c.graph, nil
}

// foldedJobs returns the sum of the offsets of the jobs topic, which grows with each change of a job.
func (q *snapshot) foldedJobs() (sum int64, err error) {
	_, err = q.first("SELECT coalesce(sum(next), 0) FROM offsets WHERE topic = ?", []any{q.d.o.Names.Jobs()}, &sum)
	return sum, err
}
