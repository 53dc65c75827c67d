package access

import "slices"

// Scope limits a role to some jobs. The zero Scope is no limit.
type Scope struct {
	// Clusters are the allowed clusters; empty allows all.
	Clusters []string `json:"clusters,omitempty"`
	// Labels are labels that a job must have, with these values.
	Labels map[string]string `json:"labels,omitempty"`
	// Timers are the names of the jobs for the role Timers.
	Timers []string `json:"timers,omitempty"`
}

// Whole reports whether s is no limit.
func (s Scope) Whole() bool { return len(s.Clusters) == 0 && len(s.Labels) == 0 }

// CoversCluster reports whether the scope can include jobs of the cluster.
func (s Scope) CoversCluster(cluster string) bool { return s.Covers(cluster, s.Labels) }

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
	return true
}
