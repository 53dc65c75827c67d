package topicadmin

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// EnsureOptions contains settings for new topics. Zero values mean the defaults
// of topic.Settings.
type EnsureOptions struct {
	QueuePartitions int32 // of runs.<cluster> and retries.<cluster>, which then do not grow by themselves
	// Replication and PlaceLanes are the arguments of topic.Setting.WithReplication.
	Replication int16
	PlaceLanes  bool
	// Timers adds the topics for timers.
	Timers bool
	// SkipHidden assumes that the topics exist which this user may not describe. A
	// member with the minimum rights sees only those that it uses.
	SkipHidden bool
	// Warn is called for each preference that Kafka has refused, with its cost. It
	// may be nil.
	Warn func(text string)
}

func (o *EnsureOptions) settings(names topic.Names, clusters []string, shards int32, brokers int) []topic.Setting {
	all := topic.Settings(names, clusters, shards, brokers)
	if o.Timers {
		all = append(all, topic.TimerSettings(names, shards, brokers)...)
	}
	return all
}

// NewTopic is a topic as Belfry asks for it.
type NewTopic struct {
	Name        string            `json:"topic"`
	Partitions  int32             `json:"partitions"`
	Replication int16             `json:"replication"`
	Assignment  [][]int32         `json:"assignment,omitempty"` // the brokers of each partition
	Config      map[string]string `json:"config"`
}

func newTopic(s topic.Setting, brokers []topic.Broker) NewTopic {
	t := NewTopic{Name: s.Name, Partitions: s.Partitions, Replication: s.Replication, Config: s.Config}
	if s.Lanes {
		t.Assignment = topic.LaneReplicas(brokers, int(s.Partitions), int(s.Replication))
	}
	return t
}

// Command returns the command of Kafka's own tool that creates the topic. Its
// arguments end with those of the script in which it stands.
func (t *NewTopic) Command() string {
	layout := fmt.Sprintf("--partitions %d --replication-factor %d", t.Partitions, t.Replication)
	if t.Assignment != nil {
		var lanes []string
		for _, ids := range t.Assignment {
			lanes = append(lanes, strings.ReplaceAll(joinIDs(ids), ", ", ":"))
		}
		layout = "--replica-assignment " + strings.Join(lanes, ",")
	}
	words := []string{"kafka-topics.sh --create --if-not-exists --topic", t.Name, layout}
	for _, name := range slices.Sorted(maps.Keys(t.Config)) {
		words = append(words, "--config", name+"="+t.Config[name])
	}
	return strings.Join(append(words, `"$@"`), " ")
}

// topicLetters are the characters that Kafka allows in the name of a topic.
const topicLetters = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789._-"

// PlanTopics returns the topics that EnsureTopics would ask for, and those that this user
// may not describe. With minimal, they have only the settings of topic.Setting.Minimal.
func (a *Admin) PlanTopics(ctx context.Context, clusters []string, shards int32, o EnsureOptions, minimal bool) ([]NewTopic, error) {
	f, err := a.survey(ctx, clusters, shards, o)
	var all []NewTopic
	for _, s := range slices.Concat(f.missing, f.hidden) {
		if strings.Trim(s.Name, topicLetters) != "" { // a shell would interpret others
			return nil, fmt.Errorf("%q cannot be a topic's name: use only letters, digits, dots, hyphens and underscores in the prefix and the clusters", s.Name)
		}
		if minimal {
			s = s.Minimal()
		}
		all = append(all, newTopic(s, f.brokers))
	}
	return all, err
}

// EnsureTopics creates missing topics, waits until every partition has a
// leader, and returns the names of the new topics, sorted. If shards is 0, it
// uses the existing number or topic.DefaultShards. It never changes existing
// topics, and returns an error if their number of shards differs from shards.
func (a *Admin) EnsureTopics(ctx context.Context, clusters []string, shards int32, o EnsureOptions) ([]string, error) {
	f, err := a.survey(ctx, clusters, shards, o)
	switch {
	case err != nil:
		return nil, err
	case len(f.hidden) > 0 && !o.SkipHidden:
		return nil, forbidden(f.hidden, "Describe and Create")
	case len(f.missing) == 0:
		return nil, nil // even if some partitions have no leader now
	}
	created, err := a.create(ctx, f.missing, f.brokers, o.Warn)
	if err != nil {
		return created, err
	}
	a.markManual(ctx, f.missing, o)
	partitions := make(map[string]int, len(f.missing))
	for _, s := range f.missing {
		partitions[s.Name] = 1
	}
	return created, a.awaitLeaders(ctx, partitions)
}

// EnsureUsedTopics is like EnsureTopics for the named clusters. If this user may not create their topics, those
// of the used clusters are enough.
func (a *Admin) EnsureUsedTopics(ctx context.Context, named, used []string, o EnsureOptions) error {
	_, err := a.EnsureTopics(ctx, named, 0, o)
	if kafka.Denied(err) {
		_, err = a.EnsureTopics(ctx, used, 0, o)
	}
	return err
}

// inventory divides the topics that an installation should have by what Kafka says
// about them. Hidden topics are those that this user may not describe.
type inventory struct {
	brokers                   []topic.Broker
	existing, missing, hidden []topic.Setting
}

// survey looks for the topics of the clusters. shards is as in EnsureTopics. If the sharded
// topics differ in their partitions, it returns the inventory with an error.
func (a *Admin) survey(ctx context.Context, clusters []string, shards int32, o EnsureOptions) (inventory, error) {
	var names []string
	for _, s := range o.settings(a.names, clusters, 1, 1) {
		names = append(names, s.Name)
	}
	about, err := metadata.Describe(ctx, a.cl, names...)
	if err != nil {
		return inventory{}, fmt.Errorf("listing topics: %w", err)
	}
	f := inventory{brokers: brokersOf(about.Brokers)}
	counts := map[string]int{}
	for name, t := range about.Topics {
		counts[name] = len(t.Partitions)
	}
	existing, mismatch := a.commonShards(counts)
	if existing != 0 && shards != 0 && shards != existing {
		return inventory{}, fmt.Errorf("the topics have %d shards, not %d. To change the number, create topics with another --prefix, "+
			`and move the jobs there with "belfry move" (docs/operating/kafka.md#changing-the-number-of-shards)`,
			existing, shards)
	}
	for _, s := range o.settings(a.names, clusters, cmp.Or(existing, shards, topic.DefaultShards), len(f.brokers)) {
		switch s, err := o.apply(s, a.names), about.Topics[s.Name].Err; {
		case err == nil, errors.Is(err, kerr.LeaderNotAvailable):
			f.existing = append(f.existing, s)
		case metadata.Missing(err):
			f.missing = append(f.missing, s)
		case errors.Is(err, kerr.TopicAuthorizationFailed):
			f.hidden = append(f.hidden, s)
		default:
			return inventory{}, fmt.Errorf("describing topic %s: %w", s.Name, err)
		}
	}
	return f, mismatch
}

func (o EnsureOptions) apply(s topic.Setting, names topic.Names) topic.Setting {
	cluster, _ := names.Cluster(s.Name)
	if o.QueuePartitions > 0 && (s.Name == names.Runs(cluster) || s.Name == names.Retries(cluster)) {
		s.Partitions = o.QueuePartitions
	}
	if o.Replication > 0 {
		s = s.WithReplication(o.Replication, o.PlaceLanes)
	}
	return s
}

func namesOf(settings []topic.Setting) []string {
	names := make([]string, 0, len(settings))
	for _, s := range settings {
		names = append(names, s.Name)
	}
	return names
}

// forbidden returns the error of a user who lacks rights to create the topics.
func forbidden(settings []topic.Setting, rights string) error {
	return fmt.Errorf("creating %s: %w; grant this user %s on the topics, or give an administrator the commands that `belfry topics plan` prints",
		kafka.Abbreviate(namesOf(settings)), kerr.TopicAuthorizationFailed, rights)
}

// create asks for all topics in one request, so that a cluster does not have only half
// of its topics for long. If Kafka refuses their settings, it asks again without the
// preferences that are the cause. It ignores topics that somebody else has created in
// the meantime. warn may be nil.
func (a *Admin) create(ctx context.Context, settings []topic.Setting, brokers []topic.Broker, warn func(string)) ([]string, error) {
	var created []string
	var lost concessions
	for pending := settings; len(pending) > 0; {
		answers, err := a.requestTopics(ctx, pending, brokers, false)
		if err != nil {
			return created, err
		}
		var refused, denied []topic.Setting
		var failed []error
		for _, s := range pending {
			switch err := answers[s.Name]; {
			case err == nil:
				created = append(created, s.Name)
			case errors.Is(err, kerr.TopicAlreadyExists):
			case errors.Is(err, kerr.TopicAuthorizationFailed), errors.Is(err, kerr.ClusterAuthorizationFailed):
				denied = append(denied, s)
			case refusal(err):
				refused = append(refused, s)
			default:
				failed = append(failed, fmt.Errorf("creating topic %s: %w", s.Name, err))
			}
		}
		slices.Sort(created)
		if len(denied) > 0 {
			failed = append(failed, forbidden(denied, "Create"))
		}
		if len(failed) == 0 && len(refused) > 0 {
			pending, err = a.fallBack(ctx, refused, answers[refused[0].Name], brokers, &lost)
		} else {
			pending, err = nil, errors.Join(failed...)
		}
		if err != nil {
			lost.report(created, warn)
			return created, err
		}
	}
	lost.report(created, warn)
	return created, nil
}

// CreationDenied reports whether Kafka says that this user may not create a topic. It creates nothing.
func (a *Admin) CreationDenied(ctx context.Context, name string) bool {
	answers, _ := a.requestTopics(ctx, []topic.Setting{{Name: name, Partitions: 1, Replication: -1}}, nil, true) // no answer is no denial
	return kafka.Denied(answers[name])
}

// requestTopics sends one request, and returns Kafka's answer for each topic.
func (a *Admin) requestTopics(ctx context.Context, settings []topic.Setting, brokers []topic.Broker, validateOnly bool) (map[string]error, error) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.TimeoutMillis, req.ValidateOnly = int32(createTimeout.Milliseconds()), validateOnly
	answers := map[string]error{}
	for _, s := range settings {
		t := kmsg.NewCreateTopicsRequestTopic()
		t.Topic, t.NumPartitions, t.ReplicationFactor = s.Name, s.Partitions, s.Replication
		for lane, replicas := range newTopic(s, brokers).Assignment {
			of := kmsg.NewCreateTopicsRequestTopicReplicaAssignment()
			of.Partition, of.Replicas = int32(lane), replicas
			t.NumPartitions, t.ReplicationFactor, t.ReplicaAssignment = -1, -1, append(t.ReplicaAssignment, of)
		}
		for name, value := range s.Config {
			c := kmsg.NewCreateTopicsRequestTopicConfig()
			c.Name, c.Value = name, &value
			t.Configs = append(t.Configs, c)
		}
		req.Topics = append(req.Topics, t)
		answers[s.Name] = errors.New("the topic is missing from Kafka's response")
	}
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return nil, fmt.Errorf("creating topics: %w", err)
	}
	for _, t := range resp.Topics {
		answers[t.Topic] = nil
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			answers[t.Topic] = fmt.Errorf("%w%s", err, detail(t.ErrorMessage))
		}
	}
	return answers, nil
}

// CreateMessageTopic creates a topic for the messages of jobs, unless it exists. It keeps them
// for a week, because the embedded broker has no default for that. Zero partitions or replicas
// mean the broker's default.
func (a *Admin) CreateMessageTopic(ctx context.Context, name string, partitions int32, replicas int16) (created bool, err error) {
	if kafka.Reserved(a.names, name) {
		return false, fmt.Errorf("the name %s is reserved for Belfry's own topics; choose another", name)
	}
	settings := map[string]*string{"retention.ms": new("604800000")}
	_, err = a.adm.CreateTopic(ctx, cmp.Or(partitions, -1), cmp.Or(replicas, -1), settings, name)
	if err != nil && !errors.Is(err, kerr.TopicAlreadyExists) {
		return false, fmt.Errorf("creating topic %s: %w", name, err)
	}
	return err == nil, nil
}
