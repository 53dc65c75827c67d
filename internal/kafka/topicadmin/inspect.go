package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// probeTimeout limits the questions that go to every broker, so that one that does not
// answer does not hold up the others.
const probeTimeout = 10 * time.Second

// Finding is the result of a check. Problem is empty if there is none. Remedy
// says how to solve it.
type Finding struct {
	Check   string `json:"check"`
	Problem string `json:"wrong,omitempty"`
	Remedy  string `json:"do,omitempty"`
}

// Unchecked returns the finding of a check that could not get its facts.
func Unchecked(check string, err error) Finding {
	f := Finding{Check: check, Problem: unchecked + err.Error(), Remedy: "solve the other problems, then check again"}
	if kafka.Classify(err) == kafka.ClassAuthorization {
		f.Remedy = "check the credentials, and grant the rights that `belfry acls operator` prints"
	}
	return f
}

const unchecked = "could not be checked: "

// IsUnchecked reports whether Unchecked has made f.
func (f Finding) IsUnchecked() bool { return strings.HasPrefix(f.Problem, unchecked) }

// Inspect checks the brokers and the topics of the clusters, or of all clusters
// that have topics. A check that fails becomes a finding and does not stop the others.
func (a *Admin) Inspect(ctx context.Context, clusters []string) []Finding {
	var disks Finding
	features := Finding{Check: "features of the brokers"}
	var wg sync.WaitGroup
	probing, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	wg.Go(func() { disks = a.checkDisks(probing) })
	wg.Go(func() {
		if err := kafka.CheckFeatures(probing, a.cl); errors.Is(err, kafka.ErrTooOld) {
			features.Problem, features.Remedy = err.Error(), "update Kafka"
		} else if err != nil {
			features = Unchecked(features.Check, err)
		}
	})
	topics, details := a.checkTopics(ctx, clusters)
	brokers, down := a.checkBrokers(ctx, details)
	blameBrokers(topics, details, down)
	wg.Wait()
	return append([]Finding{brokers, disks, features}, topics...)
}

// checkTopics also returns the details of the topics that it has seen.
func (a *Admin) checkTopics(ctx context.Context, clusters []string) (findings []Finding, details kadm.TopicDetails) {
	var err error
	if len(clusters) == 0 {
		if clusters, err = a.Clusters(ctx); err != nil {
			findings = append(findings, Unchecked("topics of the clusters", err))
		}
	}
	f, err := a.survey(ctx, clusters, 0, EnsureOptions{Timers: true})
	// The topics for timers exist only once a job needs them, and older ACLs do not include them.
	forTimers := func(s topic.Setting) bool { return s.Name == a.names.Timers() || s.Name == a.names.TimerState() }
	f.missing, f.hidden = slices.DeleteFunc(f.missing, forTimers), slices.DeleteFunc(f.hidden, forTimers)
	switch {
	case err != nil && len(f.existing) > 0:
		findings = append(findings, Finding{"topics", err.Error(), "see docs/operating/kafka.md#topics"})
	case err != nil:
		return append(findings, Unchecked("topics", err)), nil
	case len(f.existing)+len(f.hidden) == 0:
		return append(findings, Finding{"topics", "Belfry's topics do not exist", "belfry topics create"}), nil
	}
	if len(f.hidden) > 0 {
		findings = append(findings, Unchecked("topics", kafka.NeedsRight(kerr.TopicAuthorizationFailed, "Describe on "+kafka.Abbreviate(namesOf(f.hidden)))))
	}
	for _, s := range f.missing {
		findings = append(findings, Finding{"topic " + s.Name, "the topic does not exist", "belfry topics create"})
	}
	if len(f.existing) == 0 {
		return findings, nil
	}
	if details, err = a.topics(ctx, namesOf(f.existing)...); err != nil {
		return append(findings, Unchecked("replicas and settings of the topics", err)), nil
	}
	configs, err := a.configs(ctx, namesOf(f.existing))
	if err != nil {
		findings = append(findings, Unchecked("settings of the topics", err))
	}
	for _, s := range f.existing {
		d := details[s.Name]
		if s.Name == a.names.Members() && (s.Lanes || len(d.Partitions) > 1) {
			findings = append(findings, acceptLanes(checkLanes(d), d))
		}
		findings = append(findings, checkReplicas(s, d))
		if have, ok := configs[s.Name]; ok {
			findings = append(findings, a.checkConfig(s, d.Partitions.NumReplicas(), have))
		}
	}
	return findings, details
}

// ErrCleanupPolicy means that Kafka will delete records that Belfry needs.
var ErrCleanupPolicy = errors.New("a wrong cleanup policy loses records")

// CheckSettings checks the settings of the existing topics, whoever has created them, and calls
// warn for each topic with unsafe ones. If Kafka will delete jobs, states or events, the
// error wraps ErrCleanupPolicy. Other errors mean that it could not check every topic.
func (a *Admin) CheckSettings(ctx context.Context, clusters []string, warn func(text string)) error {
	f, err := a.survey(ctx, clusters, 0, EnsureOptions{Timers: true})
	if err != nil || len(f.existing) == 0 {
		return err
	}
	details, err := a.topics(ctx, namesOf(f.existing)...)
	if err != nil {
		return err
	}
	configs, err := a.configs(ctx, namesOf(f.existing))
	var losing []string
	for _, s := range f.existing {
		if c := a.checkConfig(s, details[s.Name].Partitions.NumReplicas(), configs[s.Name]); c.Problem != "" {
			warn(fmt.Sprintf("%s: %s. To fix it: %s", c.Check, c.Problem, c.Remedy))
		}
		if policy, ok := configs[s.Name][topic.CleanupPolicy]; ok && s.LosesRecords(policy) {
			losing = append(losing, s.Name)
		}
	}
	a.checkTimerStamps(ctx, configs[a.names.Timers()][topic.TimestampType], warn)
	if len(losing) > 0 {
		return fmt.Errorf("%w of %s; correct cleanup.policy, or create the topics again if they are empty", ErrCleanupPolicy, kafka.Abbreviate(losing))
	}
	return err
}

// checkTimerStamps warns if applications stamp their own requests for timers. The embedded broker has no such setting.
func (a *Admin) checkTimerStamps(ctx context.Context, stamps string, warn func(text string)) {
	if stamps == "" || stamps == topic.LogAppendTime {
		return
	}
	if embedded, err := a.Embedded(ctx); err == nil && !embedded {
		warn(fmt.Sprintf("Kafka may delete a request with an old timestamp before it is read. To fix it, run: kafka-configs.sh --alter --topic %s --add-config %s=%s",
			a.names.Timers(), topic.TimestampType, topic.LogAppendTime))
	}
}

// Lanes checks that some partition of members stays writable whichever broker
// dies.
func (a *Admin) Lanes(ctx context.Context) (Finding, error) {
	brokers, err := a.brokers(ctx)
	if err != nil {
		return Finding{}, err
	}
	details, err := a.topics(ctx, a.names.Members())
	d, there := details[a.names.Members()]
	if err != nil || !there || topic.Lanes(len(brokers)) == 1 {
		return Finding{Check: lanesCheck}, err
	}
	return checkLanes(d), nil
}

const lanesCheck = "lanes of members"

// checkLanes reports a broker that has a replica of every partition of members.
func checkLanes(d kadm.TopicDetail) Finding {
	f := Finding{Check: lanesCheck}
	all := make([][]int32, 0, len(d.Partitions))
	for _, p := range d.Partitions.Sorted() {
		all = append(all, p.Replicas)
	}
	if on := topic.OnAll(all); len(on) > 0 {
		f.Problem = "all heartbeat partitions have a replica on the same broker (" + joinIDs(on) + "). If that broker fails, runs cannot start until Kafka fails over"
		f.Remedy = fmt.Sprintf("if Kafka allows two replicas: upgrade all schedulers and workers, then run belfry topics resize members --partitions %d", topic.DefaultLanes)
	}
	return f
}

// acceptLanes turns the finding about lanes that Kafka has placed into a remark. Somebody
// has asked for their three replicas, or the service allows nothing else.
func acceptLanes(f Finding, d kadm.TopicDetail) Finding {
	if f.Problem != "" && len(d.Partitions) >= topic.DefaultLanes && d.Partitions.NumReplicas() > topic.LaneCopies {
		return Finding{Check: fmt.Sprintf("%s (%s)", f.Check, f.Problem)}
	}
	return f
}

// askBrokers asks each broker for the metadata of a topic. It returns their errors, or nil, by their IDs.
func (a *Admin) askBrokers(ctx context.Context, name string) (map[int32]error, error) {
	brokers, err := a.brokers(ctx)
	if err != nil {
		return nil, err
	}
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	answers := map[int32]error{}
	var mu sync.Mutex
	var wg sync.WaitGroup
	for _, id := range brokers.NodeIDs() {
		wg.Go(func() {
			err := metadata.Ping(ctx, a.cl.Broker(int(id)), name)
			mu.Lock()
			defer mu.Unlock()
			answers[id] = err
		})
	}
	wg.Wait()
	return answers, nil
}

// checkBrokers asks each broker. Kafka lists a dead one until its session has ended; after
// that, only the replicas of the topics show that it is missing.
func (a *Admin) checkBrokers(ctx context.Context, topics kadm.TopicDetails) (f Finding, down []int32) {
	answers, err := a.askBrokers(ctx, a.names.Jobs())
	if err != nil {
		return Unchecked("brokers", err), nil
	}
	var listed []int32
	for id, err := range answers {
		listed = append(listed, id)
		if err != nil && !errors.As(err, new(*kerr.Error)) {
			down = append(down, id)
		}
	}
	topics.EachPartition(func(p kadm.PartitionDetail) {
		down = append(down, slices.DeleteFunc(slices.Clone(p.Replicas), func(id int32) bool { return slices.Contains(listed, id) })...)
	})
	down = slices.Compact(slices.Sorted(slices.Values(down)))
	return judgeBrokers(len(listed), down), down
}

const (
	replicasCheck   = "replicas of "
	outOfSyncRemedy = "start the other brokers, or find out why they are slow"
)

// blameBrokers turns the findings about replicas into remarks if only those on brokers that are down
// are out of sync. Those brokers have a finding of their own.
func blameBrokers(findings []Finding, topics kadm.TopicDetails, down []int32) {
	lags := func(p kadm.PartitionDetail) bool {
		return slices.ContainsFunc(p.Replicas, func(id int32) bool { return !slices.Contains(p.ISR, id) && !slices.Contains(down, id) })
	}
	for i, f := range findings {
		if f.Remedy == outOfSyncRemedy && !slices.ContainsFunc(topics[strings.TrimPrefix(f.Check, replicasCheck)].Partitions.Sorted(), lags) {
			findings[i] = Finding{Check: f.Check + " (on the brokers that are up)"}
		}
	}
}

func judgeBrokers(listed int, down []int32) Finding {
	f := Finding{Check: fmt.Sprintf("brokers: %d", listed)}
	switch {
	case len(down) > 0:
		f.Problem, f.Remedy = "the brokers with these IDs are down or unreachable: "+joinIDs(down), "start them; see docs/runbooks/BrokerDown.md"
	case listed < 3:
		f.Problem, f.Remedy = "Kafka has fewer than three brokers. If one fails, Belfry stops or loses data", "run three or more brokers, each on a separate host"
	}
	return f
}

// minFreeDisk is the share of a broker's disk that must be free.
const minFreeDisk = 0.15

// checkDisks checks the space of the brokers that report it. Not every user may see that,
// brokers before Kafka 3.3 leave it out, and managed services may refuse the request.
func (a *Admin) checkDisks(ctx context.Context) Finding {
	all, err := a.logDirs(ctx)
	f := Finding{Check: "disks of the brokers"}
	switch {
	case errors.As(err, new(*kadm.AuthError)):
		f.Check += " (unseen: this user may not describe the cluster)"
	case err != nil && len(all) == 0:
		f.Check += " (unseen: the brokers do not report them)"
	case err != nil:
		f.Check += " (of those that answer)"
	}
	for _, d := range all.Sorted() {
		f.checkDisk(d)
	}
	if f.Problem == "" && len(all) == 1 {
		f.checkSyncTime(a.syncTime(ctx))
	}
	return f
}

func (f *Finding) checkDisk(d kadm.DescribedLogDir) {
	switch free := float64(d.UsableBytes) / float64(d.TotalBytes); {
	case d.Err != nil:
		f.Problem = fmt.Sprintf("broker %d cannot use %s: %v", d.Broker, d.Dir, d.Err)
		f.Remedy = "see docs/runbooks/LogDirOffline.md"
	case d.TotalBytes > 0 && free < minFreeDisk:
		f.Problem = fmt.Sprintf("broker %d has %.0f %% of the disk of %s left", d.Broker, 100*free, d.Dir)
		f.Remedy = "see docs/runbooks/DiskFilling.md"
	}
}

// checkReplicas checks the partitions of a topic.
func checkReplicas(s topic.Setting, d kadm.TopicDetail) Finding {
	f := Finding{Check: replicasCheck + s.Name}
	for _, p := range d.Partitions.Sorted() {
		switch {
		case p.Leader < 0:
			f.Problem = fmt.Sprintf("partition %d has no leader", p.Partition)
			f.Remedy = "start the brokers " + joinIDs(p.Replicas)
			return f
		case len(p.Replicas) < int(s.Replication):
			f.Problem = fmt.Sprintf("partition %d has %d of %d replicas", p.Partition, len(p.Replicas), s.Replication)
			f.Remedy = "kafka-reassign-partitions.sh; see docs/operating/kafka.md on creating topics while all brokers are up"
			return f
		case len(p.ISR) < len(p.Replicas):
			f.Problem = fmt.Sprintf("only the replicas %[2]s of partition %[1]d are in sync, not all of %[3]s", p.Partition, joinIDs(p.ISR), joinIDs(p.Replicas))
			f.Remedy = outOfSyncRemedy
		}
	}
	return f
}

func joinIDs(ids []int32) string {
	words := make([]string, 0, len(ids))
	for _, id := range ids {
		words = append(words, fmt.Sprint(id))
	}
	return strings.Join(words, ", ")
}

// checkConfig checks the settings that affect safety, for the replicas that the topic has.
// Operators may choose the retention.
func (a *Admin) checkConfig(s topic.Setting, replicas int, have map[string]string) Finding {
	f := Finding{Check: "settings of " + s.Name}
	var wrong, change []string
	want := func(name, value string) {
		wrong = append(wrong, fmt.Sprintf("%s is %s, not %s", name, have[name], value))
		change = append(change, name+"="+value)
	}
	if policy, ok := have[topic.CleanupPolicy]; ok && s.LosesRecords(policy) {
		want(topic.CleanupPolicy, s.Config[topic.CleanupPolicy])
	}
	// A topic must take records while one replica is down. Two must have each record
	// where that allows it, unless it is a heartbeat.
	most := max(1, replicas-1)
	least := min(2, most)
	if s.Name == a.names.Members() {
		least = 1
	}
	if n, err := strconv.Atoi(have[topic.MinInSync]); err == nil && (n < least || n > most) {
		want(topic.MinInSync, strconv.Itoa(min(2, most)))
	}
	if have[topic.UncleanLeader] == "true" {
		want(topic.UncleanLeader, "false")
	}
	if len(wrong) > 0 {
		f.Problem = strings.Join(wrong, "; ")
		f.Remedy = fmt.Sprintf("kafka-configs.sh --alter --entity-type topics --entity-name %s --add-config %s", s.Name, strings.Join(change, ","))
	}
	return f
}

// configs returns the settings of topics by name. If Kafka refuses some, it returns the others
// with an error.
func (a *Admin) configs(ctx context.Context, names []string) (map[string]map[string]string, error) {
	// kadm would stop at the first topic that this user may not see.
	req := kmsg.NewPtrDescribeConfigsRequest()
	for _, name := range names {
		r := kmsg.NewDescribeConfigsRequestResource()
		r.ResourceType, r.ResourceName = kmsg.ConfigResourceTypeTopic, name
		req.Resources = append(req.Resources, r)
	}
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return nil, fmt.Errorf("asking for the settings of topics: %w", err)
	}
	all := map[string]map[string]string{}
	var refused []string
	for _, r := range resp.Resources {
		if r.ErrorCode != 0 {
			refused, err = append(refused, r.ResourceName), kerr.ErrorForCode(r.ErrorCode)
			continue
		}
		all[r.ResourceName] = map[string]string{}
		for _, c := range r.Configs {
			if c.Value != nil {
				all[r.ResourceName][c.Name] = *c.Value
			}
		}
	}
	if err != nil {
		return all, kafka.NeedsRight(fmt.Errorf("asking for the settings of %s: %w", kafka.Abbreviate(refused), err), "DescribeConfigs on them")
	}
	return all, nil
}
