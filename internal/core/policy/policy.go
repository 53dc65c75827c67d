package policy

import (
	"cmp"
	"errors"
	"fmt"
	"path"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/egress"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
)

// Policy is a set of rules. A job must fulfil each of them; a rule that is missing
// allows everything, except that topics, volumes, networks and namespaces must be listed.
//
// Users, Commands, EnvFiles, Images, Topics, Namespaces and the values of Labels are patterns as of path.Match. A
// pattern that ends in /** also matches everything below that folder.
type Policy struct {
	// Clusters and Users contain the clusters and users that a job may name. The
	// user "" stands for a job that names none.
	Clusters []string `yaml:"clusters"`
	Users    []string `yaml:"users"`

	// Commands contains the programs that a job may start, by their absolute paths.
	Commands []string `yaml:"commands"`

	// EnvFiles contains the files that env_file may name. A policy with Commands or Secrets allows none without it.
	EnvFiles []string `yaml:"env_files"`

	// Images contains the images that a job may name.
	Images []string `yaml:"images"`

	// Isolation is the least isolation. Every job has that of job.KindExec; any other
	// kind allows only itself.
	Isolation job.Kind `yaml:"isolation"`

	// Labels contains the labels that a job must have.
	Labels map[string]string `yaml:"labels"`

	// Addresses contains the networks and hosts that HTTP requests may go to. The executor checks
	// them when it connects.
	Addresses []string `yaml:"addresses"`

	// Topics contains the topics that messages may go to.
	Topics []string `yaml:"topics"`

	// Volumes contains what containers may mount, by the names that jobs use. Networks contains
	// the engine's networks that they may join.
	Volumes  map[string]Volume `yaml:"volumes"`
	Networks []string          `yaml:"networks"`

	// Namespaces contains the namespaces in which Kubernetes Jobs may be created.
	Namespaces []string `yaml:"namespaces"`

	// Secrets says which jobs may use which secrets. With it, secrets that it does not list are refused.
	Secrets []SecretRule `yaml:"secrets"`
}

var errNoRules = errors.New("the policy has no rules, so it would allow everything")

// Parse reads a policy. Errors name the line and what is wrong.
func Parse(text []byte) (*Policy, error) {
	p := &Policy{}
	root, err := yamlfile.Decode(text, p)
	if err != nil {
		return nil, err
	}
	if err := complete(root); err != nil {
		return nil, err
	}
	p.Isolation = job.Kind(strings.ToLower(string(p.Isolation)))
	if !slices.Contains([]job.Kind{"", job.KindExec, job.KindMicroVM, job.KindContainer}, p.Isolation) {
		return nil, errors.New("isolation: expected exec, microvm or container")
	}
	for _, rule := range []struct {
		name     string
		patterns []string
	}{
		{"clusters", p.Clusters},
		{"users", p.Users},
		{"commands", p.Commands},
		{"env_files", p.EnvFiles},
		{"images", p.Images},
		{"topics", p.Topics},
		{"namespaces", p.Namespaces},
		{"labels", labelPatterns(root)},
	} {
		for i, pattern := range rule.patterns {
			if _, err := path.Match(pattern, ""); err != nil {
				return nil, fmt.Errorf("%s: entry %d is not a pattern: %w", rule.name, i+1, err)
			}
		}
	}
	if _, err := egress.ParseList(p.Addresses); err != nil {
		return nil, fmt.Errorf("addresses: %w", err)
	}
	if err := cmp.Or(p.checkVolumes(), p.checkSecrets()); err != nil {
		return nil, err
	}
	return p, nil
}

// labelPatterns returns the patterns of the labels in the order of the file.
func labelPatterns(root *yamlfile.Node) (patterns []string) {
	for _, name := range root.Get("labels").Keys() {
		patterns = append(patterns, root.Get("labels", name).String())
	}
	return patterns
}

// complete checks that a policy has rules and each rule has a value. A rule whose entries
// are all commented out has none, and would allow everything.
func complete(root *yamlfile.Node) error {
	if len(root.Keys()) == 0 {
		return errNoRules
	}
	for _, rule := range root.Keys() {
		if root.Get(rule) == nil {
			return fmt.Errorf("%s: has no value, so it would allow everything; write [] to allow nothing, or remove it", rule)
		}
	}
	return nil
}

// Refuses returns the name of the first rule that forbids j with an explanation, or
// "" if all rules allow it.
func (p *Policy) Refuses(j *job.Job) string { return p.refuses(j, j.Labels) }

// RefusesRun is like Refuses for a run. Only signed labels meet the rule Labels.
func (p *Policy) RefusesRun(r *run.Run) string {
	j := job.Job{Name: r.Job, Cluster: r.Cluster, Action: r.Action, Labels: r.Labels}
	if r.Signature == "" {
		j.Labels = r.UnsignedLabels
	}
	return p.refuses(&j, r.Labels)
}

func (p *Policy) refuses(j *job.Job, signedLabels map[string]string) string {
	if p.Clusters != nil && !matchesAny(p.Clusters, j.Cluster) {
		return fmt.Sprintf("clusters: %q is not allowed", j.Cluster)
	}
	if why := p.RefusesAction(&j.Action); why != "" {
		return why
	}
	if why := unmetLabel(p.Labels, signedLabels); why != "" {
		return "labels: " + why
	}
	return p.refusesSecrets(j)
}

// refusesCommand is Refuses for the rules about commands.
func (p *Policy) refusesCommand(a *job.Action) string {
	started, _ := a.Arguments() // a policy that allows /bin/sh allows its choice of an interpreter too
	switch {
	case p.Users != nil && !matchesAny(p.Users, a.User):
		return fmt.Sprintf("users: %q is not allowed", a.User)
	case p.Commands != nil && !p.starts(a.Command) && !p.starts(started):
		return fmt.Sprintf("commands: %q is not allowed", program(started))
	case p.Images != nil && a.Image != "" && !matchesAny(p.Images, a.Image):
		return fmt.Sprintf("images: %q is not allowed", a.Image)
	case !slices.Contains([]job.Kind{"", job.KindExec, a.Kind()}, p.Isolation):
		return "isolation: it must be " + string(p.Isolation)
	}
	return p.refusesEnvFiles(a)
}

func (p *Policy) refusesEnvFiles(a *job.Action) string {
	if p.EnvFiles == nil && p.Commands == nil && p.Secrets == nil {
		return ""
	}
	for _, name := range a.EnvFilePaths() {
		if !p.ListsEnvFile(name) {
			return unlisted("env_files", name, false)
		}
	}
	return ""
}

// ListsEnvFile reports whether EnvFiles has a pattern for a clean, absolute path.
func (p *Policy) ListsEnvFile(name string) bool { return matchesAny(p.EnvFiles, name) }

// starts reports whether the program of a command is allowed. A name without a
// folder is not, because the job chooses the PATH. A path with .. could lead
// anywhere.
func (p *Policy) starts(command []string) bool {
	name := program(command)
	return path.IsAbs(name) && path.Clean(name) == name && matchesAny(p.Commands, name)
}

func program(command []string) string {
	if len(command) == 0 {
		return ""
	}
	return command[0]
}

func matchesAny(patterns []string, name string) bool {
	return slices.ContainsFunc(patterns, func(pattern string) bool { return matches(pattern, name) })
}

func matches(pattern, name string) bool {
	if folder, below := strings.CutSuffix(pattern, "/**"); below {
		depth := strings.Count(folder, "/") + 1
		parts := strings.SplitAfterN(name, "/", depth+1)
		if len(parts) <= depth {
			return false
		}
		pattern, name = folder+"/", strings.Join(parts[:depth], "")
	}
	ok, err := path.Match(pattern, name)
	return ok && err == nil
}
