package policy

import (
	"fmt"
	"maps"
	"path"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// Volume is something that a container may mount.
type Volume struct {
	// Source is an absolute path on the engine's host, or the name of one of the engine's volumes.
	Source string `yaml:"source"`
	// Target is the absolute path in the container.
	Target   string `yaml:"target"`
	ReadOnly bool   `yaml:"read_only"`
}

func (p *Policy) checkVolumes() error {
	for _, name := range slices.Sorted(maps.Keys(p.Volumes)) {
		if v := p.Volumes[name]; v.Source == "" || !path.IsAbs(v.Target) {
			return fmt.Errorf("volumes: %s needs a source and an absolute target, as in {source: /srv/data, target: /data}", name)
		}
	}
	return nil
}

// RefusesAction is Refuses for the rules about what a job does. Executors call it too, because a
// worker without a policy asks none: a nil p lists no topic, volume, network or namespace.
//
// A policy that restricts commands was not written with HTTP requests or containers in mind, so
// it allows them only if it has a rule about them.
func (p *Policy) RefusesAction(a *job.Action) string {
	if p == nil {
		p = &Policy{}
	}
	restricts := p.Commands != nil || p.Isolation != ""
	switch a.Kind() {
	case job.KindHTTP:
		if p.Addresses == nil && (restricts || p.Users != nil) {
			return "addresses: none are listed, and the policy restricts commands"
		}
		return ""
	case job.KindKafka:
		return unlisted("topics", a.Kafka.Topic, matchesAny(p.Topics, a.Kafka.Topic))
	case job.KindKubernetes:
		return unlisted("namespaces", a.Kubernetes.Namespace, matchesAny(p.Namespaces, a.Kubernetes.Namespace))
	case job.KindContainer:
		if why := p.refusesContainer(a, restricts); why != "" {
			return why
		}
	case job.KindExec, job.KindMicroVM:
	}
	return p.refusesCommand(a)
}

func (p *Policy) refusesContainer(a *job.Action, restricts bool) string {
	if restricts && p.Isolation != job.KindContainer && p.Volumes == nil && p.Networks == nil {
		return "networks: a policy with commands or isolation allows containers only with this rule; write [] for none"
	}
	for _, name := range a.Volumes {
		if _, listed := p.Volumes[name]; !listed {
			return unlisted("volumes", name, false)
		}
	}
	return unlisted("networks", a.Network, a.Network == "" || slices.Contains(p.Networks, a.Network))
}

func unlisted(rule, name string, listed bool) string {
	if listed {
		return ""
	}
	return fmt.Sprintf("%s: %q is not listed", rule, name)
}
