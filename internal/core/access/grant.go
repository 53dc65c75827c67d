package access

import "slices"

// Grant is a role for the jobs of a scope.
type Grant struct {
	Role  Role  `json:"role"`
	Scope Scope `json:"scope,omitzero"`
}

// For returns the principal as it acts when it needs a role. Its scope is then the union of the grants that include
// this role, and its role is the lowest of theirs. So for every principal, Role holds in all of Scope, and code that
// knows nothing of grants can refuse too much, but never allow too much.
//
// An editor of one team who may read everything is a viewer without a scope for Viewer, and an editor of
// that team for Operator and Editor. Without a grant that has the role, the highest ones count.
func (p Principal) For(needed Role) Principal {
	if len(p.Grants) == 0 {
		return p
	}
	byRank := func(a, b Grant) int { return a.Role.rank() - b.Role.rank() }
	least := min(needed.rank(), slices.MaxFunc(p.Grants, byRank).Role.rank())
	enough := slices.DeleteFunc(slices.Clone(p.Grants), func(g Grant) bool { return g.Role.rank() < least })
	unlimited := slices.DeleteFunc(slices.Clone(enough), func(g Grant) bool { return !g.Scope.Whole() })
	switch {
	case len(unlimited) > 0:
		p.Role, p.Scope = slices.MaxFunc(unlimited, byRank).Role, Scope{}
	case len(enough) == 1:
		p.Role, p.Scope = enough[0].Role, enough[0].Scope
	default:
		p.Role, p.Scope = slices.MinFunc(enough, byRank).Role, Scope{}
		for _, g := range enough {
			p.Scope.AnyOf = append(p.Scope.AnyOf, g.Scope)
		}
	}
	return p
}

// On returns the principal with only the highest role that it has for a job, which it can see.
func (p Principal) On(cluster string, labels map[string]string) Principal {
	highest := Viewer
	for _, g := range p.Grants {
		if g.Role.Includes(highest) && g.Scope.Covers(cluster, labels) {
			highest = g.Role
		}
	}
	p = p.For(highest)
	p.Grants = nil
	return p
}
