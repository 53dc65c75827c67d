package spec_test

// A node is the state of a deterministic process after a sequence of inputs. The real states cannot be copied, so a
// node that is new replays its inputs on a new process. Orders of events that give each process the same inputs
// end in the same nodes, which is what makes the search feasible.
type node[In comparable, Out any] struct {
	parent   *node[In, Out]
	in       In
	out      Out
	children map[In]*node[In, Out]
	// create returns a new process.
	create func() func(In) Out
}

// next returns the node after one more input.
func (n *node[In, Out]) next(in In) *node[In, Out] {
	if child := n.children[in]; child != nil {
		return child
	}
	child := &node[In, Out]{parent: n, in: in, create: n.create}
	child.out = n.replay()(in)
	if n.children == nil {
		n.children = map[In]*node[In, Out]{}
	}
	n.children[in] = child
	return child
}

func (n *node[In, Out]) replay() func(In) Out {
	if n.parent == nil {
		return n.create()
	}
	process := n.parent.replay()
	process(n.in)
	return process
}
