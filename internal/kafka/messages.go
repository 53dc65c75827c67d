package kafka

import (
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Reserved reports whether no job may send to a topic, because it belongs to the installation n or
// to one with the default prefix.
func Reserved(n topic.Names, name string) bool {
	return n.Owns(name) || strings.HasPrefix(name, topic.DefaultPrefix) || n.Prefix != "" && strings.HasPrefix(name, n.Prefix)
}

// WriteDenied returns the error of a worker that may not write to a topic. Kafka's ACLs do not
// apply to those who log in with IAM.
func (s SASL) WriteDenied(name string) error {
	if s.is(mechanismIAM) {
		return fmt.Errorf("the worker's IAM role needs kafka-cluster:DescribeTopic and kafka-cluster:WriteData on topic %s; "+
			"with Belfry's Terraform, add it to message_topics", name)
	}
	return fmt.Errorf("the worker lacks the right WRITE on topic %s; \"belfry acls worker --policy FILE --apply\" grants it", name)
}
