package yamlfile

import (
	"maps"
	"slices"

	"github.com/goccy/go-yaml/ast"
	"github.com/goccy/go-yaml/token"
)

// Builder makes nodes of the parts of one file. The zero value reads YAML as Kubernetes does.
type Builder struct {
	// Strict selects the rules of job files, which are in strict.go.
	Strict bool
	// Exact lets a strict Builder keep what the parser drops: tabs in values without quotes, and blanks at
	// the end of a |- block.
	Exact bool

	// Repeated contains the keys that replaced an earlier one of their mapping.
	Repeated []*Node
	// Nodes counts the nodes that were made, or copied by the merge keys of a strict Builder.
	Nodes int
	// AliasedBytes adds up the Bytes of what the aliases of the last part stand for.
	AliasedBytes int

	part          Part
	anchors       map[string]*Node
	anchorNames   []string // the keys of anchors; it only grows, so that mistakes can share it
	aliasedValues int
	merges        int // how many pairs merge keys have brought into the part
	wrong         *Error
	mistakes      []Mistake
}

// Build parses a part. An alias may refer to an anchor of an earlier part.
func (b *Builder) Build(p Part) (*Node, *Error) {
	b.part, b.wrong, b.mistakes, b.merges, b.AliasedBytes = p, nil, nil, 0, 0
	body, wrong := p.parse()
	if wrong != nil {
		return nil, wrong
	}
	if b.anchors == nil {
		b.anchors = map[string]*Node{}
	}
	root := b.node(body)
	if b.merges > MaxTokens {
		return nil, p.beyond(nil, "the merge keys expand to more than %d keys", MaxTokens)
	}
	if b.wrong != nil {
		return nil, b.wrong
	}
	return root, nil
}

// Fork returns a Builder with the rules and the anchors of b, which can read ahead without changing b.
func (b *Builder) Fork() *Builder {
	return &Builder{Strict: b.Strict, Exact: b.Exact, anchors: maps.Clone(b.anchors), anchorNames: slices.Clone(b.anchorNames)}
}

// at returns a null at the position of a token.
func (b *Builder) at(tk *token.Token) *Node {
	line, column := b.part.Position(tk)
	return &Node{Line: line, Column: column}
}

// node converts a value. Only a strict Builder returns nil, after it has noted a mistake.
func (b *Builder) node(n ast.Node) *Node {
	const bytesPerValue = 64
	b.Nodes++
	if n == nil || b.wrong != nil {
		return b.at(nil)
	}
	switch v := n.(type) {
	case *ast.AnchorNode:
		return b.anchor(nameOf(v.Name), b.node(v.Value))
	case *ast.AliasNode:
		return b.alias(v)
	case *ast.MappingKeyNode:
		return b.node(v.Value)
	}
	out := b.convert(n)
	if out != nil && !b.Strict {
		out.values += 1 + len(out.Text)/bytesPerValue
	}
	return out
}

// convert makes a new node of n.
func (b *Builder) convert(n ast.Node) *Node {
	tk := n.GetToken()
	out := b.at(tk)
	switch v := n.(type) {
	case *ast.NullNode:
		if b.Strict {
			out.Text = tk.Value // a job's working_dir may be ~
		}
	case *ast.StringNode, *ast.IntegerNode, *ast.FloatNode, *ast.BoolNode, *ast.InfinityNode, *ast.NanNode:
		b.word(out, tk)
	case *ast.LiteralNode:
		out.Kind, out.Text = Scalar, v.Value.Value
		if b.Exact {
			out.Text = withBlanks(v)
		}
		out.Bytes = NodeBytes + len(out.Text)
	case *ast.MappingNode:
		b.mapping(out, v.Values)
	case *ast.MappingValueNode:
		out = b.at(v.Key.GetToken())
		b.mapping(out, []*ast.MappingValueNode{v})
	case *ast.SequenceNode:
		out.Kind, out.Items = List, make([]*Node, len(v.Values))
		for i, item := range v.Values {
			out.Items[i] = b.node(item)
			out.grow(0, out.Items[i])
		}
	case *ast.TagNode:
		if b.Strict {
			return b.refuse(Mistake{Rule: RuleNoTags, Node: out})
		}
		*out = *b.node(v.Value)
		out.Plain = out.Plain && tk.Value != "!!str"
	default:
		if b.Strict {
			return b.refuse(Mistake{Rule: RuleKnownSyntax, Node: out, Name: n.Type().YAMLName()})
		}
	}
	return out
}

// word converts a scalar that is not a block.
func (b *Builder) word(out *Node, tk *token.Token) {
	quoted := tk.Type == token.SingleQuoteType || tk.Type == token.DoubleQuoteType
	out.Kind, out.Token, out.Plain = Scalar, tk.Value, !quoted
	out.Text, out.Bytes = withTabs(tk), NodeBytes+len(tk.Value)
	dropsTabs := b.Strict && !b.Exact
	if dropsTabs && out.Text != tk.Value {
		out.Text, out.Tabbed = tk.Value, out.Text
	}
}

// grow adds a value to the size of n, with keyBytes for its key.
func (n *Node) grow(keyBytes int, value *Node) {
	if value != nil {
		n.Bytes = min(n.Bytes+keyBytes+value.Bytes, MaxExpanded+1)
		n.values += value.values
	}
}

func nameOf(n ast.Node) string {
	if n == nil || n.GetToken() == nil {
		return ""
	}
	return n.GetToken().Value
}

// anchor gives a name to value, and returns value.
func (b *Builder) anchor(name string, value *Node) *Node {
	if _, known := b.anchors[name]; !known {
		b.anchorNames = append(b.anchorNames, name)
	}
	b.anchors[name] = value
	return value
}

// NoAnchor is the message about an alias without an anchor. It does not name the
// alias, which may be a password that begins with a star.
const NoAnchor = "YAML reads *NAME as a reference, but no &NAME is defined above; if you mean plain text, put it in quotes"

// alias returns the node that an alias refers to. An anchor can only be used
// after its node is complete, so a node cannot contain itself.
func (b *Builder) alias(v *ast.AliasNode) *Node {
	value, known := b.anchors[nameOf(v.Value)]
	switch {
	case !known && b.Strict:
		return b.refuse(Mistake{Rule: RuleAnchorFirst, Node: b.at(v.GetToken()), Name: nameOf(v.Value), Anchors: b.anchorNames})
	case !known:
		b.wrong = b.part.fail(v.GetToken(), NoAnchor)
		return b.at(v.GetToken())
	case value == nil: // its mistake is noted
		return nil
	}
	b.AliasedBytes += value.Bytes
	b.aliasedValues += value.values
	if b.aliasedValues > maxAliased {
		b.wrong = b.part.beyond(v.GetToken(), "the aliases expand to more than %d values", maxAliased)
		return b.at(v.GetToken())
	}
	return value
}

func (b *Builder) mapping(out *Node, values []*ast.MappingValueNode) {
	out.Kind = Mapping
	if b.Strict {
		b.mappingOwnKeysFirst(out, values)
	} else {
		b.mappingInOrder(out, values)
	}
}

// mappingInOrder converts a mapping as Kubernetes does: in order, so that the last of
// repeated keys counts, even if a merge key brings it.
func (b *Builder) mappingInOrder(out *Node, values []*ast.MappingValueNode) {
	if len(values) > 0 {
		out.Line, out.Column = b.part.Position(values[0].Key.GetToken())
	}
	index, own := map[string]int{}, map[string]bool{}
	set := func(p Pair, at *Node) {
		if own[p.Key.Text] {
			b.Repeated = append(b.Repeated, &Node{Kind: Scalar, Line: at.Line, Column: at.Column, Text: p.Key.Text})
		}
		if i, ok := index[p.Key.Text]; ok {
			out.Pairs[i] = p
			return
		}
		index[p.Key.Text], out.Pairs = len(out.Pairs), append(out.Pairs, p)
	}
	for _, v := range values {
		key, value := b.node(v.Key), b.node(v.Value)
		out.values += key.values + value.values
		if !v.Key.IsMergeKey() {
			set(Pair{Key: key, Value: value}, key)
			own[key.Text] = true
			continue
		}
		for _, from := range slices.Backward(append([]*Node{value}, value.Items...)) {
			for _, p := range from.Pairs {
				set(p, key)
			}
		}
	}
}
