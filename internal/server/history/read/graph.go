package read

import (
	"context"
	"maps"
	"slices"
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
func (d *Reader) Links(ctx context.Context) (Links, error) { return view(ctx, d, (*snapshot).links) }

func (q *snapshot) links() Links {
	all := q.file.links.get(q)
	if q.visibility == nil {
		return Links{Graph: all, all: all}
	}
	var visible []*job.Job
	for _, name := range all.Linked() {
		if j := all.Job(name); j != nil && q.visibility.Job(name) {
			visible = append(visible, j)
		}
	}
	return Links{Graph: job.NewGraph(slices.Values(visible)), all: all}
}

// linkCache keeps the graph until a job changes, because reading it decodes the linked definitions.
type linkCache struct {
	mu     sync.Mutex
	folded int64 // the Progress of the jobs topic
	graph  *job.Graph
}

func (c *linkCache) get(q *snapshot) *job.Graph {
	folded := q.Progress(q.d.o.Names.Jobs())
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.graph != nil && c.folded == folded {
		return c.graph
	}
	jobs, needed := map[string]*job.Job{}, map[string]bool{}
	read := func(names string, args ...any) {
		var body []byte
		for range q.Query("SELECT body FROM jobs JOIN contents USING (digest) WHERE name IN ("+names+")", args...).Rows(&body) {
			j := &q.DefinitionOf(body).Job
			j.Action, jobs[j.Name] = job.Action{}, j
			for _, need := range j.Needs {
				needed[need.Job] = true
			}
		}
	}
	read("SELECT name FROM traits WHERE has_needs")
	maps.DeleteFunc(needed, func(name string, _ bool) bool { return jobs[name] != nil })
	read("SELECT key FROM json_each(?)", model.JSONText(needed))
	graph := job.NewGraph(maps.Values(jobs))
	if !q.Failed() {
		c.folded, c.graph = folded, graph
	}
	return graph
}
