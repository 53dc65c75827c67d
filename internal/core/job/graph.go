package job

import (
	"iter"
	"maps"
	"slices"
)

// Graph has jobs as its nodes and their needs as its edges. A job that is needed but not among
// the jobs is a node without a definition. A Graph may have cycles, because two separate edits can
// make one. It does not change, and its results must not be changed either.
type Graph struct {
	jobs       map[string]*Job
	dependants map[string][]string // sorted
}

// NewGraph returns the graph of jobs. Of two jobs with the same name, the later one counts.
func NewGraph(jobs iter.Seq[*Job]) *Graph {
	g := &Graph{jobs: map[string]*Job{}, dependants: map[string][]string{}}
	for j := range jobs {
		g.jobs[j.Name] = j
	}
	for name, j := range g.jobs {
		for _, need := range j.Needs {
			g.dependants[need.Job] = append(g.dependants[need.Job], name)
		}
	}
	for _, names := range g.dependants {
		slices.Sort(names)
	}
	return g
}

// GraphOf returns the graph of a list of jobs.
func GraphOf(jobs []Job) *Graph {
	return NewGraph(func(yield func(*Job) bool) {
		for i := 0; i < len(jobs) && yield(&jobs[i]); {
			i++
		}
	})
}

// Job returns the definition of a job, or nil.
func (g *Graph) Job(name string) *Job { return g.jobs[name] }

// Needs returns the needs of a job, in the order of its definition.
func (g *Graph) Needs(name string) []Need {
	if j := g.jobs[name]; j != nil {
		return j.Needs
	}
	return nil
}

// Dependants returns the jobs that need a job, sorted.
func (g *Graph) Dependants(name string) []string { return g.dependants[name] }

// Linked returns the jobs that have needs or are needed, sorted. It includes missing ones.
func (g *Graph) Linked() []string {
	linked := map[string]bool{}
	for name, dependants := range g.dependants {
		linked[name] = true
		for _, d := range dependants {
			linked[d] = true
		}
	}
	return slices.Sorted(maps.Keys(linked))
}

// Downstream returns a job and all jobs that need it, directly or not. The job comes first, and
// each other one after its needs.
func (g *Graph) Downstream(name string) []string {
	found := reach(name, g.Dependants)
	return append([]string{name}, slices.Concat(g.Layers(found[1:])...)...)
}

// Around returns a job, the jobs upstream and downstream of it, and the other needs of those
// downstream. If they are more than most, it returns the nearest, and how many it left out.
func (g *Graph) Around(name string, most int) (names []string, left int) {
	related := setOf(reach(name, g.upstream))
	for _, d := range reach(name, g.Dependants) {
		related[d] = true
		for _, need := range g.Needs(d) {
			related[need.Job] = true
		}
	}
	names = reach(name, func(name string) []string {
		return slices.DeleteFunc(slices.Concat(g.upstream(name), g.Dependants(name)), func(n string) bool { return !related[n] })
	})
	return names[:min(most, len(names))], max(len(names)-most, 0)
}

// Layers arranges jobs for drawing: each is in a later layer than those of them that it needs,
// except for one edge of each cycle. The names in a layer are sorted.
func (g *Graph) Layers(names []string) [][]string {
	var layers [][]string
	depth := make(map[string]int, len(names))
	for _, name := range g.postorder(slices.Sorted(slices.Values(names))) {
		d := 0
		for _, need := range g.Needs(name) {
			if above, placed := depth[need.Job]; placed {
				d = max(d, above+1)
			}
		}
		if depth[name] = d; d == len(layers) {
			layers = append(layers, nil)
		}
		layers[d] = append(layers[d], name)
	}
	for _, layer := range layers {
		slices.Sort(layer)
	}
	return layers
}

// Cycles returns one cycle of each group of jobs that need each other. In a cycle each job needs
// the next, and the last is the first again.
func (g *Graph) Cycles() [][]string {
	var cycles [][]string
	for _, component := range g.components() {
		cycles = append(cycles, g.cycle(component[0], component))
	}
	return cycles
}

// components returns the strongly connected components of more than one job, sorted (Kosaraju).
func (g *Graph) components() (components [][]string) {
	taken := map[string]bool{}
	for _, name := range slices.Backward(g.postorder(g.Linked())) {
		if taken[name] {
			continue
		}
		component := reach(name, func(name string) []string {
			return slices.DeleteFunc(slices.Clone(g.Dependants(name)), func(d string) bool { return taken[d] })
		})
		for _, member := range component {
			taken[member] = true
		}
		if slices.Sort(component); len(component) > 1 {
			components = append(components, component)
		}
	}
	slices.SortFunc(components, slices.Compare)
	return components
}

// cycle returns the shortest cycle through a job of a strongly connected component.
func (g *Graph) cycle(name string, component []string) []string {
	within := setOf(component)
	towards := map[string]string{} // the next job on the way back to name
	for queue := []string{name}; towards[name] == ""; queue = queue[1:] {
		for _, d := range g.Dependants(queue[0]) {
			if within[d] && towards[d] == "" {
				towards[d], queue = queue[0], append(queue, d)
			}
		}
	}
	path := []string{name}
	for next := towards[name]; next != name; next = towards[next] {
		path = append(path, next)
	}
	return append(path, name)
}

// postorder returns names so that each comes after its needs, unless that closes a cycle.
func (g *Graph) postorder(names []string) []string {
	type frame struct {
		name  string
		needs []Need // yet to visit
	}
	order, unvisited := make([]string, 0, len(names)), setOf(names)
	var stack []frame
	visit := func(name string) {
		if unvisited[name] {
			delete(unvisited, name)
			stack = append(stack, frame{name, g.Needs(name)})
		}
	}
	for _, name := range names {
		for visit(name); len(stack) > 0; {
			top := &stack[len(stack)-1]
			if len(top.needs) == 0 {
				order, stack = append(order, top.name), stack[:len(stack)-1]
				continue
			}
			next := top.needs[0].Job
			top.needs = top.needs[1:]
			visit(next)
		}
	}
	return order
}

// upstream returns the names of the jobs that a job needs.
func (g *Graph) upstream(name string) (names []string) {
	for _, need := range g.Needs(name) {
		names = append(names, need.Job)
	}
	return names
}

// reach returns a job and those that edges lead to from it, nearest first.
func reach(name string, edges func(name string) []string) []string {
	found, seen := []string{name}, map[string]bool{name: true}
	for i := 0; i < len(found); i++ {
		for _, next := range edges(found[i]) {
			if !seen[next] {
				seen[next], found = true, append(found, next)
			}
		}
	}
	return found
}

func setOf(names []string) map[string]bool {
	set := make(map[string]bool, len(names))
	for _, name := range names {
		set[name] = true
	}
	return set
}
