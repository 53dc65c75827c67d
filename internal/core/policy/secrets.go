package policy

import (
	"fmt"
	"maps"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// SecretRule lets the jobs that meet all of its conditions use some secrets. All values are patterns.
type SecretRule struct {
	// Names are those of the secrets.
	Names []string `yaml:"names"`

	// Labels and Clusters hold against an editor whose scope names them. Jobs does not, because
	// an editor can take any name that is free.
	Labels   map[string]string `yaml:"labels"`
	Clusters []string          `yaml:"clusters"`
	Jobs     []string          `yaml:"jobs"`
}

func (p *Policy) checkSecrets() error {
	for i, r := range p.Secrets {
		switch {
		case len(r.Names) == 0:
			return fmt.Errorf("secrets: entry %d needs names, as in {names: [red/**], labels: {team: red}}", i+1)
		case len(r.Labels)+len(r.Clusters)+len(r.Jobs) == 0: // they may all be commented out
			return fmt.Errorf(`secrets: entry %d needs labels, clusters or jobs; write jobs: ["**"] for all jobs`, i+1)
		}
		for _, pattern := range slices.Concat(r.Names, r.Clusters, r.Jobs, slices.Collect(maps.Values(r.Labels))) {
			if _, err := path.Match(pattern, ""); err != nil {
				return fmt.Errorf("secrets: entry %d has a value that is not a pattern: %w", i+1, err)
			}
		}
	}
	return nil
}

// matchesName is like matchesAny, and lets ** stand for all names.
func matchesName(patterns []string, name string) bool {
	return slices.Contains(patterns, "**") || matchesAny(patterns, name)
}

func (r *SecretRule) covers(j *job.Job) bool {
	return (r.Jobs == nil || matchesName(r.Jobs, j.Name)) && (r.Clusters == nil || matchesAny(r.Clusters, j.Cluster)) &&
		unmetLabel(r.Labels, j.Labels) == ""
}

// unmetLabel says which label does not match its pattern, or returns "".
func unmetLabel(patterns, labels map[string]string) string {
	for _, name := range slices.Sorted(maps.Keys(patterns)) {
		if value, has := labels[name]; !has || !matches(patterns[name], value) {
			return name + " must be " + patterns[name]
		}
	}
	return ""
}

// refusesSecrets is Refuses for the secrets that a job names.
func (p *Policy) refusesSecrets(j *job.Job) string {
	if p.Secrets == nil {
		return ""
	}
	var own, others []string
	for _, r := range p.Secrets {
		if r.covers(j) {
			own = append(own, r.Names...)
		} else {
			others = append(others, r.Names...)
		}
	}
	for _, name := range slices.Sorted(maps.Values(j.SecretNames())) {
		if !matchesName(own, name) {
			return fmt.Sprintf("secrets: the policy does not list %q for this job", name)
		}
		for _, other := range others {
			if twin := twinOf(name, other); twin != "" && !matchesName(own, twin) && !moreSpecific(own, name, other) {
				return fmt.Sprintf("secrets: %q would be read from the same variable as a secret of other jobs; rename it", name)
			}
		}
	}
	return ""
}

// stem returns a pattern up to its first wildcard.
func stem(pattern string) string { return pattern[:strings.IndexAny(pattern+"*", `*?[\`)] }

// twinOf returns a name with the stem of pattern that shares its variable with name, or "". Without
// this check, red/** would give access to red-ops/token under the name red/ops/token.
func twinOf(name, pattern string) string {
	start := stem(pattern)
	if len(name) < len(start) || start == pattern && len(name) > len(start) || job.SecretVariable(name[:len(start)]) != job.SecretVariable(start) {
		return ""
	}
	return start + name[len(start):]
}

// moreSpecific reports whether a pattern with a longer stem than that of other matches name.
func moreSpecific(patterns []string, name, other string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return len(stem(pattern)) > len(stem(other)) && matches(pattern, name) })
}
