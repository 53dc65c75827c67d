package acl

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// ACL is the permission for operations on a resource. If Prefixed is set, it
// applies to all resources whose names begin with Name.
type ACL struct {
	Resource   string   `json:"resource"` // topic, group, transactional-id or cluster
	Name       string   `json:"name"`
	Prefixed   bool     `json:"prefixed,omitzero"`
	Operations []string `json:"operations"` // read, write, describe, DescribeConfigs, IdempotentWrite or All
	Why        string   `json:"why"`
}

// The resources.
const (
	resourceTopic           = "topic"
	resourceGroup           = "group"
	resourceTransactionalID = "transactional-id"
	resourceCluster         = "cluster"
)

// These are the only spellings that all versions of kafka-acls accept.
const (
	describeConfigs = "DescribeConfigs"
	idempotentWrite = "IdempotentWrite"
	allOperations   = "All"
)

// idempotence returns the right to get a producer ID. From 2.8 on, brokers give one to
// everybody who may write to a topic.
func idempotence() ACL {
	return ACL{resourceCluster, "kafka-cluster", false, []string{idempotentWrite}, "to write at all, before Kafka 2.8"}
}

// SchedulerRights returns the minimum rights of a scheduler whose topics
// already exist. With jobFiles, the scheduler may also apply job files.
func SchedulerRights(n topic.Names, jobFiles bool) []ACL {
	rights := []ACL{
		{resourceTopic, n.Jobs(), false, []string{"read"}, "definitions"},
		{resourceTopic, n.Commands(), false, []string{"read"}, "user requests"},
		{resourceTopic, n.Events(), false, []string{"read", "write"}, "run events and worker reports"},
		{resourceTopic, n.State(), false, []string{"read", "write"}, "the shards' state"},
		{resourceTopic, n.Members(), false, []string{"read", "write"}, "beats"},
		{resourceTopic, n.Control(), false, []string{"write"}, "instructions for workers"},
		{resourceTopic, n.Notices(), false, []string{"write"}, "notices about jobs"},
		{resourceTopic, n.Runs(""), true, []string{"write"}, "first attempts, of all clusters"},
		{resourceTopic, n.Retries(""), true, []string{"write"}, "later attempts"},
		{resourceTopic, n.Dead(), true, []string{"write"}, "failed runs and unreadable records"},
		{resourceTopic, n.Timers(), false, []string{"read"}, "requests that set and cancel timers"},
		{resourceTopic, n.TimerState(), false, []string{"read", "write"}, "the timers"},
		{resourceTopic, n.Passive(), false, []string{"describe"}, "whether another Kafka is in use"},
		{resourceTransactionalID, n.Prefix + "scheduler.", true, []string{"describe", "write"}, "a transactional ID for each shard"},
		{resourceTransactionalID, n.Prefix + "worker.", true, []string{"describe", "write"}, "to abort the open transactions of dead workers"},
	}
	if jobFiles {
		rights[0].Operations = []string{"read", "write"}
		rights = append(rights, ACL{resourceTopic, n.Audit(), false, []string{"write"}, "who changed which job"})
	}
	return append(rights, idempotence())
}

// WorkerRights returns the minimum rights of a worker of the cluster.
func WorkerRights(n topic.Names, cluster string) []ACL {
	return []ACL{
		{resourceTopic, n.Runs(cluster), false, []string{"read"}, "first attempts"},
		{resourceTopic, n.Retries(cluster), false, []string{"read"}, "later attempts"},
		{resourceTopic, n.Control(), false, []string{"read"}, "instructions from schedulers"},
		{resourceTopic, n.Members(), false, []string{"read", "write"}, "beats"},
		{resourceTopic, n.Events(), false, []string{"write"}, "claims and reports"},
		{resourceTopic, n.Output(cluster), false, []string{"write"}, "the output of runs"},
		{resourceTopic, n.DeadOf(cluster), false, []string{"write"}, "queue records that cannot be read"},
		{resourceTopic, n.Jobs(), false, []string{"describe"}, "how many shards there are"},
		{resourceTopic, n.Commands(), false, []string{"describe"}, "how many shards there are"},
		{resourceTopic, n.State(), false, []string{"describe"}, "how many shards there are"},
		{resourceGroup, n.Group(cluster, "runs"), false, []string{"read"}, "its queue offsets"},
		{resourceGroup, n.Group(cluster, "retries"), false, []string{"read"}, "its queue offsets"},
		{resourceTransactionalID, n.Prefix + "worker.", true, []string{"describe", "write"}, "claims"},
		idempotence(),
	}
}

// ServerRights returns the minimum rights of a server: what it reads, what people
// change through it, and what becomes of notices.
func ServerRights(n topic.Names) []ACL {
	return []ACL{
		{resourceTopic, n.Prefix, true, []string{"read"}, "its copy of the data"},
		{resourceTopic, n.Jobs(), false, []string{"write"}, "jobs that people edit"},
		{resourceTopic, n.Commands(), false, []string{"write"}, "run, cancel, pause, requeue"},
		{resourceTopic, n.Timers(), false, []string{"write"}, "to set and cancel timers"},
		{resourceTopic, n.Audit(), false, []string{"write"}, "who changed what"},
		{resourceTopic, n.Access(), false, []string{"write"}, "tokens"},
		{resourceTopic, n.Notices(), false, []string{"write"}, "which notices were delivered"},
		{resourceTopic, n.Dead(), false, []string{"write"}, "notices that could not be delivered"},
		{resourceGroup, n.Prefix, true, []string{"describe"}, "to count queued runs"},
		{resourceGroup, n.NoticesGroup(), false, []string{"read"}, "which notices it delivers"},
		{resourceTransactionalID, n.Prefix + "editor.", true, []string{"describe", "write"}, "edits of jobs, with their audit records"},
		idempotence(),
	}
}

// OperatorRights returns the minimum rights to use all commands except those
// that create topics or tokens, or grant rights.
func OperatorRights(n topic.Names) []ACL {
	return []ACL{
		{resourceTopic, n.Prefix, true, []string{"read", describeConfigs}, "to list and explain; doctor also looks at settings"},
		{resourceTopic, n.Jobs(), false, []string{"write"}, "apply"},
		{resourceTopic, n.Commands(), false, []string{"write"}, "run, cancel, pause, requeue"},
		{resourceTopic, n.Timers(), false, []string{"write"}, "to set and cancel timers"},
		{resourceTopic, n.Audit(), false, []string{"write"}, "who changed what"},
		{resourceTopic, n.Dead(), false, []string{"write"}, "to close dead letters that have no run"},
		{resourceGroup, n.Prefix, true, []string{"describe"}, "to count queued runs"},
		{resourceTransactionalID, n.Prefix + "editor.", true, []string{"describe", "write"}, "apply and delete"},
		idempotence(),
	}
}

// AdminRights returns the rights for all roles and commands. They include changing the ACLs of the whole Kafka.
func AdminRights(n topic.Names) []ACL {
	all := []string{allOperations}
	return []ACL{
		{resourceTopic, n.Prefix, true, all, "to use, create and resize Belfry's topics"},
		{resourceGroup, n.Prefix, true, all, "the queues and the notices"},
		{resourceTransactionalID, n.Prefix, true, all, "the transactions of all roles"},
		{resourceCluster, "kafka-cluster", false, all, "to grant rights, and to make the users of hosts"},
	}
}

// Grant gives the rights to a principal such as "User:belfry", from any host. On a Kafka that
// others have set up, use GrantSafely.
func (a *Admin) Grant(ctx context.Context, principal string, rights []ACL) error {
	req := &kmsg.CreateACLsRequest{Creations: creations(principal, rights)}
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return fmt.Errorf("granting rights to %s: %w", principal, err)
	}
	for i, result := range resp.Results[:min(len(resp.Results), len(req.Creations))] {
		if err := kerr.ErrorForCode(result.ErrorCode); err != nil {
			if result.ErrorMessage != nil && !kafka.Denied(err) { // a denial repeats the whole request
				err = fmt.Errorf("%w (%s)", err, *result.ErrorMessage)
			}
			return fmt.Errorf("granting %s %s: %w", strings.ToLower(req.Creations[i].ResourceType.String()), req.Creations[i].ResourceName, err)
		}
	}
	return nil
}

// creations returns an entry for each operation of the rights.
func creations(principal string, rights []ACL) (all []kmsg.CreateACLsRequestCreation) {
	for _, r := range rights {
		pattern := kmsg.ACLResourcePatternTypeLiteral
		if r.Prefixed {
			pattern = kmsg.ACLResourcePatternTypePrefixed
		}
		for _, operation := range r.operations() {
			all = append(all, kmsg.CreateACLsRequestCreation{
				ResourceType: r.resourceType(), ResourceName: r.Name, ResourcePatternType: pattern,
				Principal: principal, Host: "*", Operation: operation, PermissionType: kmsg.ACLPermissionTypeAllow,
			})
		}
	}
	return all
}

// Coordinated returns the consumer groups in a worker's rights, and the prefix of its transactional IDs.
func Coordinated(rights []ACL) (groups []string, transactions string) {
	for _, r := range rights {
		switch r.Resource {
		case resourceGroup:
			groups = append(groups, r.Name)
		case resourceTransactionalID:
			transactions = r.Name
		}
	}
	return groups, transactions
}

func (r ACL) resourceType() kmsg.ACLResourceType {
	return map[string]kmsg.ACLResourceType{
		resourceTopic: kmsg.ACLResourceTypeTopic, resourceGroup: kmsg.ACLResourceTypeGroup,
		resourceTransactionalID: kmsg.ACLResourceTypeTransactionalId, resourceCluster: kmsg.ACLResourceTypeCluster,
	}[r.Resource]
}

func (r ACL) operations() []kmsg.ACLOperation {
	var all []kmsg.ACLOperation
	for _, name := range r.Operations {
		all = append(all, map[string]kmsg.ACLOperation{
			"read": kmsg.ACLOperationRead, "write": kmsg.ACLOperationWrite, "describe": kmsg.ACLOperationDescribe,
			describeConfigs: kmsg.ACLOperationDescribeConfigs, idempotentWrite: kmsg.ACLOperationIdempotentWrite, allOperations: kmsg.ACLOperationAll,
		}[name])
	}
	return all
}

// Command returns the command of Kafka's own tool that grants the right.
func (r ACL) Command(principal string) string {
	words := []string{"kafka-acls.sh", "--add", "--allow-principal", principal}
	for _, o := range slices.Sorted(slices.Values(r.Operations)) {
		words = append(words, "--operation", o)
	}
	words = append(words, "--"+r.Resource)
	if r.Resource != resourceCluster {
		words = append(words, r.Name)
	}
	if r.Prefixed {
		words = append(words, "--resource-pattern-type", "prefixed")
	}
	return strings.Join(words, " ")
}

// MessageRights returns what a worker needs beside WorkerRights to send messages to the topics of its
// policy. A pattern is granted as the prefix before its first wildcard. It fails if a right
// would cover a topic of Belfry.
func MessageRights(n topic.Names, patterns []string) ([]ACL, error) {
	var rights []ACL
	for _, pattern := range patterns {
		name, prefixed := pattern, false
		if wildcard := strings.IndexAny(pattern, `*?[\`); wildcard >= 0 {
			name, prefixed = pattern[:wildcard], true
		}
		covers := func(own string) bool { return prefixed && strings.HasPrefix(own, name) }
		if kafka.Reserved(n, name) || covers(n.Prefix) || covers(topic.DefaultPrefix) {
			return nil, fmt.Errorf("topics: %q is not allowed, because it includes Belfry's own topics; name each topic, or use a longer prefix", pattern)
		}
		rights = append(rights, ACL{resourceTopic, name, prefixed, []string{"write"}, "the messages of jobs"})
	}
	return rights, nil
}

// HostRights returns the rights of a host that has joined.
func HostRights(n topic.Names, h *host.Host) ([]ACL, error) {
	messages, err := MessageRights(n, h.Topics)
	return append(WorkerRights(n, h.Cluster), messages...), err
}
