package graph

import (
	"cmp"
	"fmt"
	"slices"
	"strings"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// The measures of the graph, in pixels. Its layers are rows, with the upstream jobs at the top.
const (
	nodeHeight  = 66
	nodeLeast   = 150 // the least width
	nodePadding = 12
	nodeGap     = 14
	layerGap    = 54
	laneWidth   = 6
	graphMargin = 4
	// nodeLetters is the length of the longest name that is not cut, and letterWidth an estimate.
	nodeLetters, letterWidth = 26, 8
	// backShift keeps the edge that closes a cycle apart from the one in the other direction.
	backShift = 44
)

// drawing is a graph as SVG.
type drawing struct {
	Width, Height int
	Nodes         []node
	Edges         []edge
}

// node is a job in a drawing.
type node struct {
	X, Y, W, H     int
	Name, Short    string
	Graph, Href    string // the addresses of its own graph and of its run; either may be empty
	Mark           view.Mark
	Due            string
	Title          string
	Focus, Missing bool
}

// edge is a need in a drawing.
type edge struct {
	Path, Arrow string
	Tone        view.Tone
	Cycle       bool // it points upwards
	Label       string
	X, Y        int // of the label
}

// slot is a place in a layer: a job, or a lane through which the edges of a job pass the layer.
type slot struct {
	layer, x, width int // x is its middle
	above, below    []*slot
}

func (s *slot) top() int { return graphMargin + s.layer*(nodeHeight+layerGap) }

// route is the slots that an edge passes, from top to bottom.
type route struct {
	dependant string
	need      job.Need
	slots     []*slot
	back      bool // the dependant is at the top
}

// draw arranges the jobs of layers, which all have a state.
func draw(g *job.Graph, layers [][]string, states map[string]*dueState, focus string, c view.Clock) drawing {
	names, width := slices.Concat(layers...), nodeLeast
	for _, name := range names {
		width = max(width, min(utf8.RuneCountInString(name), nodeLetters)*letterWidth+2*nodePadding)
	}
	rows, boxes := make([][]*slot, len(layers)), map[string]*slot{}
	for i, layer := range layers {
		for _, name := range layer {
			boxes[name] = &slot{layer: i, width: width}
			rows[i] = append(rows[i], boxes[name])
		}
	}
	routes := addRoutes(g, names, boxes, rows)
	d := drawing{Width: arrange(rows), Height: len(rows)*(nodeHeight+layerGap) - layerGap + 2*graphMargin}
	for _, name := range names {
		box, state := boxes[name], states[name]
		n := node{
			X: box.x - width/2, Y: box.top(), W: width, H: nodeHeight, Name: name, Short: tailOf(name), Href: state.Href, Mark: state.Mark,
			Title: state.words(name, c), Focus: name == focus, Missing: g.Job(name) == nil,
		}
		if !n.Missing {
			n.Graph = view.GraphPath(name, state.Due)
		}
		if !state.Due.IsZero() {
			n.Due = "due " + c.Short(state.Due)
		}
		for _, need := range g.Needs(name) {
			n.Title += ". Needs " + strings.TrimSuffix(need.Job+", "+summary.NeedLabel(need), ", ")
		}
		d.Nodes = append(d.Nodes, n)
	}
	for _, r := range routes {
		d.Edges = append(d.Edges, r.edge(statusOfNeed(&states[r.dependant].run, r.need.Job).Verdict))
	}
	return d
}

// tailOf cuts the beginning of a long name, which jobs often share.
func tailOf(name string) string {
	if letters := []rune(name); len(letters) > nodeLetters {
		return "…" + string(letters[len(letters)-nodeLetters+1:])
	}
	return name
}

// addRoutes returns the routes of the needs among names, and adds their lanes to rows.
func addRoutes(g *job.Graph, names []string, boxes map[string]*slot, rows [][]*slot) (routes []route) {
	lanes := map[*slot]*slot{} // by the slot above
	for _, name := range names {
		for _, need := range g.Needs(name) {
			upper, lower := boxes[need.Job], boxes[name]
			if upper == nil || upper == lower {
				continue
			}
			r := route{dependant: name, need: need, back: upper.layer > lower.layer}
			if r.back {
				upper, lower = lower, upper
			}
			for r.slots = []*slot{upper}; upper.layer+1 < lower.layer; r.slots = append(r.slots, upper) {
				if lanes[upper] == nil {
					lanes[upper] = &slot{layer: upper.layer + 1, width: laneWidth}
					rows[upper.layer+1] = append(rows[upper.layer+1], lanes[upper])
					connect(upper, lanes[upper])
				}
				upper = lanes[upper]
			}
			connect(upper, lower)
			r.slots = append(r.slots, lower)
			routes = append(routes, r)
		}
	}
	return routes
}

func connect(upper, lower *slot) {
	upper.below, lower.above = append(upper.below, lower), append(lower.above, upper)
}

// arrange places the slots near their neighbours, with the barycentre method, and returns the width.
func arrange(rows [][]*slot) int {
	above, below := func(s *slot) []*slot { return s.above }, func(s *slot) []*slot { return s.below }
	for _, row := range rows {
		pack(row, above)
	}
	for _, row := range slices.Backward(rows) {
		pack(row, below)
	}
	for _, row := range rows {
		pack(row, above)
	}
	all := slices.Concat(rows...)
	left, right := all[0].x, all[0].x
	for _, s := range all {
		left, right = min(left, s.x-s.width/2), max(right, s.x+s.width/2)
	}
	for _, s := range all {
		s.x += graphMargin - left
	}
	return right - left + 2*graphMargin
}

// pack orders a row by the mean positions of each slot's neighbours, and puts it without gaps
// where it is nearest to them.
func pack(row []*slot, neighbours func(*slot) []*slot) {
	wanted := 0
	for _, s := range row {
		if near := neighbours(s); len(near) > 0 {
			s.x = 0
			for _, n := range near {
				s.x += n.x
			}
			s.x /= len(near)
		}
		wanted += s.x
	}
	slices.SortStableFunc(row, func(a, b *slot) int { return cmp.Compare(a.x, b.x) })
	end, placed := 0, 0
	for _, s := range row {
		s.x, end = end+s.width/2, end+s.width+nodeGap
		placed += s.x
	}
	for _, s := range row {
		s.x += (wanted - placed) / len(row)
	}
}

// edge draws a route. The edges into a job end side by side, in the order of their origins.
func (r *route) edge(verdict run.Verdict) edge {
	e := edge{Tone: view.VerdictTone(verdict), Cycle: r.back, Label: summary.NeedLabel(r.need)}
	first, last := r.slots[0], r.slots[len(r.slots)-1]
	x, y := first.x, first.top()+nodeHeight
	port := last.x - last.width/2 + last.width*portOf(last, r.slots[len(r.slots)-2])/(len(last.above)+1)
	e.Arrow = fmt.Sprintf("M%d %dl-4 -7h8z", port, last.top())
	if r.back {
		x, port = x+backShift, last.x+last.width/2-nodePadding
		e.Arrow, e.Tone, e.Label = fmt.Sprintf("M%d %dl-4 7h8z", x, y), view.Bad, strings.TrimSuffix("cycle, "+e.Label, ", ")
	}
	e.Path = fmt.Sprintf("M%d %d", x, y)
	for _, s := range r.slots[1:] {
		to, middle := s.x, y+layerGap/2
		if s == last {
			to = port
		}
		e.X, e.Y = (x+to)/2, middle+4
		e.Path += fmt.Sprintf("C%d %d %d %d %[3]d %[5]d", x, middle, to, middle, s.top()-7)
		if x, y = to, s.top()+nodeHeight; s == last {
			y = s.top() - 1
		}
		e.Path += fmt.Sprintf("V%d", y)
	}
	return e
}

// portOf returns the position of from among the slots above s, from 1.
func portOf(s, from *slot) int {
	port := 1
	for _, other := range s.above {
		if other.x < from.x {
			port++
		}
	}
	return port
}
