package jobfile

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/suggest"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// Job files are read by a strict yamlfile.Builder. A nil node has been reported, so readers skip it.
type (
	node = yamlfile.Node
	pair = yamlfile.Pair
)

const (
	scalar  = yamlfile.Scalar
	list    = yamlfile.List
	mapping = yamlfile.Mapping
	nothing = yamlfile.Null
)

// kindName describes a kind of node in a message.
func kindName(k yamlfile.Kind) string {
	return [...]string{scalar: "a single value", list: "a list", mapping: "a mapping", nothing: "nothing"}[k]
}

// found describes n in a message about an unexpected value. It does not quote
// it, because a value in the wrong place may be anything, such as a password.
func found(n *node) string { return kindName(n.Kind) }

// valueOf returns the value of a key of the mapping n, or nil. Unlike n.Get, it also returns a null.
func valueOf(n *node, key string) *node {
	if n == nil {
		return nil
	}
	i := slices.IndexFunc(n.Pairs, func(kv pair) bool { return kv.Key.Text == key })
	if i < 0 {
		return nil
	}
	return n.Pairs[i].Value
}

// at returns the position of n.
func (s *source) at(n *node) span { return s.find(n.Line, n.Column, n.Token) }

func (s *source) newBuilder() *yamlfile.Builder {
	return &yamlfile.Builder{Strict: true, Exact: s.exact}
}

// build returns the root of a part and its problems. The root is nil if the part
// is invalid YAML. beyond says that it exceeds a limit.
func (s *source) build(b *yamlfile.Builder, part yamlfile.Part) (root *node, problems []job.Problem, beyond bool) {
	root, wrong := b.Build(part)
	if wrong != nil {
		return nil, []job.Problem{s.yamlProblem(wrong)}, wrong.Limit
	}
	for _, m := range b.Mistakes() {
		if len(problems) > job.MaxProblems {
			break
		}
		message, hint := s.explain(m)
		problems = append(problems, s.problem(s.at(m.Node), "", message, hint))
	}
	return root, problems, false
}

func (s *source) yamlProblem(wrong *yamlfile.Error) job.Problem {
	return s.problem(s.find(wrong.Line, wrong.Column, ""), "", wrong.Message, wrong.Hint)
}

// explain words a mistake.
func (s *source) explain(m yamlfile.Mistake) (message, hint string) {
	switch m.Rule {
	case yamlfile.RuleNoTags:
		return "YAML tags are not used in job files", "quote the value to make it a string"
	case yamlfile.RuleAnchorFirst:
		return yamlfile.NoAnchor, suggestAnchor(m.Name, m.Anchors)
	case yamlfile.RuleUniqueKeys:
		return keyName(m.Node.Text) + " is written twice", "first at " + s.at(m.Other).String()
	case yamlfile.RuleScalarKeys:
		return "expected a key before the colon, found " + found(m.Other), "write a name there, or remove the entry"
	case yamlfile.RuleMergeMapping:
		return `expected the fields to merge after "<<", found ` + found(m.Node), "write <<: *name, or <<: [*first, *second], where each name refers to a mapping"
	case yamlfile.RuleKnownSyntax:
	}
	return "unexpected " + m.Name, ""
}

// suggestAnchor returns a hint with the anchor that an alias may mean, or "".
func suggestAnchor(alias string, anchors []string) string {
	if len(anchors) >= job.MaxProblems { // the search is slow
		return ""
	}
	near := suggest.Nearest(alias, slices.Sorted(slices.Values(anchors)))
	if near == "" {
		return ""
	}
	return "did you mean *" + near + "?"
}
