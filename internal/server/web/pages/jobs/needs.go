package jobs

import (
	"cmp"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// neighbours are the needs and dependants of a job.
type neighbours struct {
	Needs, Dependants []neighbour
	More              int    // dependants that are not listed
	Timeout           string // needs_timeout
	Outputs           []output
}

// neighbour is the job at the other end of a need.
type neighbour struct {
	Job, Label string
	Follows    bool      // the dependant has the due times of the upstream job
	Missing    view.Mark // zero if the job exists
}

// output is a declared output and the variable in which dependants find it.
type output struct{ Name, Variable string }

func neighboursOf(g *job.Graph, j *job.Job, rd site.Reader) neighbours {
	n := neighbours{Timeout: view.Lasting(cmp.Or(j.NeedsTimeout, job.DefaultNeedsTimeout))}
	for _, need := range j.Needs {
		one := neighbour{Job: need.Job, Label: summary.NeedLabel(need), Follows: need.Job == j.Follows()}
		if g.Job(need.Job) == nil {
			one.Missing = summary.MissingMark(rd)
		}
		n.Needs = append(n.Needs, one)
	}
	if j.DependsOnPast {
		n.Needs = append(n.Needs, neighbour{Job: j.Name, Label: "previous due time"})
	}
	dependants := g.Dependants(j.Name)
	n.More = max(0, len(dependants)-job.MaxDependants)
	for _, name := range dependants[:len(dependants)-n.More] {
		needs := g.Needs(name)
		need := needs[slices.IndexFunc(needs, func(n job.Need) bool { return n.Job == j.Name })]
		n.Dependants = append(n.Dependants, neighbour{Job: name, Label: summary.NeedLabel(need), Follows: g.Job(name).Follows() == j.Name})
	}
	for _, name := range j.Outputs {
		n.Outputs = append(n.Outputs, output{name, job.InputVariable(j.Name, name)})
	}
	return n
}
