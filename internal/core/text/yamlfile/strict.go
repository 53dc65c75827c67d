package yamlfile

import (
	"github.com/goccy/go-yaml/ast"
)

// A strict Builder reads job files. It refuses what their authors are unlikely to mean, and goes on after
// a mistake, so that one run of "belfry validate" shows them all. The value of a mistake is a nil node.
// It does not limit what aliases stand for: the reader does, with Node.Bytes.

const (
	// NodeBytes is what a scalar or a key counts for in Node.Bytes, besides the text of the scalar.
	NodeBytes = 64
	// MaxExpanded limits a job file with its aliases written out.
	MaxExpanded = 128 << 20
)

// Rule is a rule of a strict Builder.
type Rule uint8

// The rules.
const (
	RuleNoTags       Rule = iota
	RuleKnownSyntax       // Name is the kind of syntax
	RuleAnchorFirst       // Name is that of the alias, and Anchors has those above it
	RuleUniqueKeys        // Other is the first of the keys
	RuleScalarKeys        // Other is the list, mapping or null that is the key
	RuleMergeMapping      // a merge key takes mappings
)

// Mistake is a node that breaks a rule. The caller words the message.
type Mistake struct {
	Rule        Rule
	Node, Other *Node
	Name        string
	Anchors     []string
}

// Mistakes returns those of the last part, in the order of the text.
func (b *Builder) Mistakes() []Mistake { return b.mistakes }

// refuse notes a mistake, and returns the nil node that stands for its value.
func (b *Builder) refuse(m Mistake) *Node {
	b.mistakes = append(b.mistakes, m)
	return nil
}

// mappingOwnKeysFirst converts a mapping as the YAML standard says. Its own keys come
// first, followed by those of its merge keys that it does not have itself.
func (b *Builder) mappingOwnKeysFirst(out *Node, values []*ast.MappingValueNode) {
	keys := map[string]*Node{}
	var merges []*Node
	for _, v := range values {
		key := b.key(v.Key)
		if key == nil {
			continue
		}
		if first := keys[key.Text]; first != nil {
			b.refuse(Mistake{Rule: RuleUniqueKeys, Node: key, Other: first})
			continue
		}
		keys[key.Text] = key
		value := b.node(v.Value)
		if v.Key.IsMergeKey() {
			merges = append(merges, b.merged(value)...)
			continue
		}
		if value != nil && value.Kind == Null { // there may be nothing to point at but the key
			value = &Node{Line: key.Line, Column: key.Column, Token: key.Token, Text: value.Text}
		}
		out.Pairs = append(out.Pairs, Pair{Key: key, Value: value})
	}
	for _, from := range merges {
		b.merges += len(from.Pairs)
		if b.merges > MaxTokens {
			break
		}
		for _, p := range from.Pairs {
			if keys[p.Key.Text] == nil {
				keys[p.Key.Text], p.Merged = p.Key, true
				out.Pairs = append(out.Pairs, p)
				b.Nodes++
			}
		}
	}
	for _, p := range out.Pairs {
		out.grow(NodeBytes, p.Value)
	}
}

// key converts the key of a mapping, or returns nil after a mistake.
func (b *Builder) key(k ast.MapKeyNode) *Node {
	if k.IsMergeKey() {
		key := b.at(k.GetToken())
		key.Text = "<<"
		return key
	}
	key := b.node(k)
	if key != nil && key.Kind != Scalar {
		return b.refuse(Mistake{Rule: RuleScalarKeys, Node: b.at(k.GetToken()), Other: key})
	}
	return key
}

// merged returns the mappings that a merge key refers to.
func (b *Builder) merged(value *Node) []*Node {
	from := []*Node{value}
	if value != nil && value.Kind == List {
		from = value.Items
	}
	b.merges += len(from)
	if b.merges > MaxTokens {
		return nil
	}
	mappings := make([]*Node, 0, len(from))
	for _, n := range from {
		switch {
		case n == nil: // its mistake is noted
		case n.Kind != Mapping:
			b.refuse(Mistake{Rule: RuleMergeMapping, Node: n})
		default:
			mappings = append(mappings, n)
		}
	}
	return mappings
}
