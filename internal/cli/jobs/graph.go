package jobs

import (
	"context"
	"fmt"
	"math"
	"os"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// GraphCmd is "belfry graph".
type GraphCmd struct {
	cmdutil.BackendFlags
	Output string   `short:"o" enum:"table,wide,text,mermaid,json" default:"table" env:"BELFRY_OUTPUT" help:"Output format: ${enum}; text is the same as table."`
	Files  []string `short:"f" name:"file" placeholder:"FILE|DIR" predictor:"file" help:"Read the jobs from these files or folders instead of the installation."`
	Job    string   `arg:"" optional:"" help:"Only this job, its upstream and downstream jobs, and the other dependencies of those downstream."`
	cmdutil.RecursiveFlag
}

func (GraphCmd) Help() string {
	return "Lists jobs in the order of their dependencies (the needs field). Jobs in the same step do not wait for each other. " +
		"-o mermaid prints a flowchart, which GitHub and GitLab draw. With files, the command does not need Kafka.\n\n" +
		"Examples:\n\n    belfry graph\n    belfry graph load\n    belfry graph -f jobs.d/ -o mermaid"
}

// graphAnswer is the answer of graph. In a cycle, each job needs the next.
type graphAnswer struct {
	Jobs   []graphNode `json:"jobs"`
	Cycles [][]string  `json:"cycles,omitempty"`
}

// graphNode is a job of a graph. Missing says that it is only known as a need.
type graphNode struct {
	Job           string     `json:"job"`
	Step          int        `json:"step"`
	Schedule      string     `json:"schedule,omitempty"`
	Follows       string     `json:"follows,omitempty"`
	Needs         []job.Need `json:"needs,omitempty"`
	Outputs       []string   `json:"outputs,omitempty"`
	DependsOnPast bool       `json:"depends_on_past,omitzero"`
	Missing       bool       `json:"missing,omitzero"`
}

// Run shows the graph.
func (c *GraphCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	info, err := os.Stat(c.Job)
	exists := err == nil
	noJobName := strings.HasSuffix(c.Job, "/") || strings.HasPrefix(c.Job, ".") || strings.HasPrefix(c.Job, "/")
	namesFiles := noJobName || jobfile.IsFileName(c.Job)
	if exists && namesFiles && len(c.Files) == 0 {
		c.Files, c.Job = []string{c.Job}, ""
	}
	g, err := c.graph(ctx, s)
	if err != nil {
		return err
	}
	names := g.Linked()
	if c.Job != "" {
		unknown := g.Job(c.Job) == nil && len(g.Dependants(c.Job)) == 0
		if unknown && exists && info.IsDir() {
			return cmdutil.NotFound(`there is no job %q. To read the folder of that name, run "belfry graph -f %[1]s"`, c.Job)
		}
		if unknown {
			return cmdutil.NotFound("there is no job %q; \"belfry graph\" without a job shows all dependencies", c.Job)
		}
		names, _ = g.Around(c.Job, math.MaxInt)
	}
	a := graphAnswerOf(g, names)
	switch c.Output {
	case "json":
		return s.PrintJSON(a)
	case "mermaid":
		s.Progress.Stop()
		_, err = fmt.Fprint(s.Out, a.mermaid())
	default:
		err = s.Table(a.table(g), "no jobs have dependencies")
	}
	for _, cycle := range a.Cycles {
		s.Note("a cycle: %s", strings.Join(cycle, " needs "))
	}
	return err
}

func (c *GraphCmd) graph(ctx context.Context, s *cmdutil.Session) (*job.Graph, error) {
	if len(c.Files) > 0 {
		set, err := ReadSet(ctx, s, c.Depth(), c.Files)
		return job.GraphOf(set.Jobs), err
	}
	k, err := c.Open(ctx, s)
	if err != nil {
		return nil, err
	}
	defer k.Close()
	s.Progress.Say("reading the jobs")
	var filter jobs.Filter
	if c.Job != "" {
		filter = jobs.Filter{Names: []string{c.Job}, WithLinked: true}
	}
	statuses, err := k.Reader.Jobs(ctx, filter)
	return jobs.GraphOf(statuses), err
}

// graphAnswerOf returns the named jobs of g, each with all its needs.
func graphAnswerOf(g *job.Graph, names []string) graphAnswer {
	a := graphAnswer{Jobs: []graphNode{}}
	for i, layer := range g.Layers(names) {
		for _, name := range layer {
			n := graphNode{Job: name, Step: i + 1, Missing: true}
			if j := g.Job(name); j != nil {
				n.Schedule, n.Follows, n.Needs, n.Outputs, n.Missing = j.Schedule, j.Follows(), j.Needs, j.Outputs, false
				n.DependsOnPast = j.DependsOnPast
			}
			a.Jobs = append(a.Jobs, n)
		}
	}
	shown := slices.Sorted(slices.Values(names))
	a.Cycles = slices.DeleteFunc(g.Cycles(), func(cycle []string) bool {
		_, found := slices.BinarySearch(shown, cycle[0])
		return !found
	})
	return a
}

func (a graphAnswer) table(g *job.Graph) *render.Table {
	t := render.NewTable("STEP", "JOB", "SCHEDULE…", "NEEDS…")
	for _, n := range a.Jobs {
		due := "not found"
		if !n.Missing {
			due = render.OrDash(jobs.ScheduleText(g.Job(n.Job)))
		}
		var needs []string
		for _, need := range n.Needs {
			text := need.Job
			if label := edgeLabel(need); label != "" {
				text += " (" + label + ")"
			}
			needs = append(needs, text)
		}
		if n.DependsOnPast {
			needs = append(needs, n.Job+" ("+pastLabel+")")
		}
		t.Add(fmt.Sprint(n.Step), n.Job, due, render.OrDash(strings.Join(needs, ", ")))
	}
	return t
}

// pastLabel marks the edge from a job with depends_on_past to itself.
const pastLabel = "previous due time"

// edgeLabel says how a need differs from the default.
func edgeLabel(need job.Need) string {
	var words []string
	if need.Match == job.MatchAll {
		words = append(words, "match all")
	}
	if on := need.Result(); on != job.OnSuccess {
		words = append(words, "on "+string(on))
	}
	return strings.Join(words, ", ")
}

// mermaid returns a flowchart. Nodes have numbers, because a name such as "end" would be syntax.
func (a graphAnswer) mermaid() string {
	var b strings.Builder
	b.WriteString("flowchart LR\n")
	ids := map[string]int{}
	for i, n := range a.Jobs {
		ids[n.Job] = i + 1
		label := mermaidText(n.Job)
		if n.Missing {
			label += " (not found)"
		}
		fmt.Fprintf(&b, "    n%d[\"%s\"]\n", i+1, label)
	}
	for _, n := range a.Jobs {
		if n.DependsOnPast {
			fmt.Fprintf(&b, "    n%[1]d -->|%[2]q| n%[1]d\n", ids[n.Job], pastLabel)
		}
		for _, need := range n.Needs {
			arrow := "-->"
			if label := edgeLabel(need); label != "" {
				arrow += "|\"" + mermaidText(label) + "\"|"
			}
			if from := ids[need.Job]; from > 0 {
				fmt.Fprintf(&b, "    n%d %s n%d\n", from, arrow, ids[n.Job])
			}
		}
	}
	return b.String()
}

// mermaidText escapes what Mermaid could read as its own syntax, Markdown or HTML. A mark after a
// letter or digit stays if it cannot begin any of these.
func mermaidText(text string) string {
	var b strings.Builder
	plain := func(i int) bool {
		return i >= 0 && i < len(text) && (text[i] >= '0' && text[i] <= '9' || text[i]|' ' >= 'a' && text[i]|' ' <= 'z')
	}
	for i, r := range text {
		if plain(i) || r == ' ' || r == ',' || strings.ContainsRune("._-/", r) && plain(i-1) && plain(i+1) {
			b.WriteRune(r)
		} else {
			fmt.Fprintf(&b, "#%d;", r)
		}
	}
	return b.String()
}
