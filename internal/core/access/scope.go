package access

import (
	"maps"
	"slices"
	"strings"
)

// Scope limits a role to some jobs. The zero Scope is no limit.
type Scope struct {
	// Clusters are the allowed clusters; empty allows all.
	Clusters []string `json:"clusters,omitempty" bound:"access.MaxScope,maxWho"`
	// Labels are labels that a job must have, with these values.
	Labels map[string]string `json:"labels,omitempty" bound:"scopeLabels"`
	// Timers are the names of the jobs for the role Timers.
	Timers []string `json:"timers,omitempty" bound:"access.MaxScope,maxWho"`
	// AnyOf, unless it is empty, are further scopes of which one must cover a job. Only Principal.For sets it.
	AnyOf []Scope `json:"-"`
	// Chosen are further labels by which a person filters a page. Unlike Labels, they do not hide what a job did before it had them.
	Chosen map[string]string `json:"-"`
}

// Whole reports whether s is no limit.
func (s Scope) Whole() bool { return !s.LimitsRights() && len(s.Chosen) == 0 }

// LimitsRights reports whether s forbids anything. Chosen labels do not: they only filter.
func (s Scope) LimitsRights() bool { return len(s.Clusters)+len(s.Labels)+len(s.AnyOf) > 0 }

// CoversCluster reports whether the scope can include jobs of the cluster.
func (s Scope) CoversCluster(cluster string) bool {
	if len(s.Clusters) > 0 && !slices.Contains(s.Clusters, cluster) {
		return false
	}
	return len(s.AnyOf) == 0 || slices.ContainsFunc(s.AnyOf, func(one Scope) bool { return one.CoversCluster(cluster) })
}

// Covers reports whether the scope includes a job with the cluster and the
// labels.
func (s Scope) Covers(cluster string, labels map[string]string) bool {
	if len(s.Clusters) > 0 && !slices.Contains(s.Clusters, cluster) {
		return false
	}
	for key, value := range s.Labels {
		if got, ok := labels[key]; !ok || got != value {
			return false
		}
	}
	if len(s.Chosen) > 0 && !(Scope{Labels: s.Chosen}).Covers(cluster, labels) {
		return false
	}
	return len(s.AnyOf) == 0 || slices.ContainsFunc(s.AnyOf, func(one Scope) bool { return one.Covers(cluster, labels) })
}

// requirement says what the scope asks of a job, as in "the label team=data and the cluster web".
func (s Scope) requirement() string {
	var all, alternatives []string
	for _, key := range slices.Sorted(maps.Keys(s.Labels)) {
		all = append(all, "the label "+key+"="+s.Labels[key])
	}
	if len(s.Clusters) > 0 {
		all = append(all, "the cluster "+strings.Join(s.Clusters, " or "))
	}
	for _, one := range s.AnyOf {
		alternatives = append(alternatives, one.requirement())
	}
	if len(alternatives) > 0 {
		all = append(all, strings.Join(alternatives, ", or "))
	}
	return strings.Join(all, " and ")
}
