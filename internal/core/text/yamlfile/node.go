package yamlfile

import "slices"

// Kind is the kind of a node.
type Kind uint8

// The kinds of nodes.
const (
	Null Kind = iota
	Scalar
	List
	Mapping
)

// Node is a value with resolved aliases and merge keys. Aliases share the node
// that they refer to. A nil node counts as null.
type Node struct {
	Kind         Kind
	Line, Column int
	// Token is the value of the word at Line and Column as the parser gives it, or "" if there is none.
	Token string

	// Text is a scalar as it is written, without quotes. Plain says that it has
	// neither quotes nor a tag, so that it may be a number or a boolean.
	Text  string
	Plain bool
	// Tabbed is Text with its tabs, if a strict Builder has dropped any.
	Tabbed string

	Pairs []Pair
	Items []*Node

	// Bytes is the least that it takes to read the node with its aliases written out.
	// It is at most MaxExpanded+1, and only complete if the Builder is strict.
	Bytes int
	// values is how many values the node stands for. A long text counts as several. It is 0 if the Builder is strict.
	values int
}

// Pair is a key of a mapping with its value. A strict Builder sets Merged if a merge key has brought it.
type Pair struct {
	Key, Value *Node
	Merged     bool
}

// Get follows the keys and returns the node, or nil if it is missing or null.
func (n *Node) Get(keys ...string) *Node {
	for _, key := range keys {
		if n == nil {
			return nil
		}
		i := slices.IndexFunc(n.Pairs, func(p Pair) bool { return p.Key.Text == key })
		if i < 0 || n.Pairs[i].Value.Kind == Null {
			return nil
		}
		n = n.Pairs[i].Value
	}
	return n
}

// String returns the text of a scalar, or "".
func (n *Node) String() string {
	if n == nil {
		return ""
	}
	return n.Text
}

// List returns the items of a list.
func (n *Node) List() []*Node {
	if n == nil {
		return nil
	}
	return n.Items
}

// Keys returns the keys of a mapping, in their order and without those in except.
func (n *Node) Keys(except ...string) []string {
	if n == nil {
		return nil
	}
	var keys []string
	for _, p := range n.Pairs {
		if !slices.Contains(except, p.Key.Text) {
			keys = append(keys, p.Key.Text)
		}
	}
	return keys
}
