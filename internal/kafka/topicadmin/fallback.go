package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// refusal reports whether Kafka may accept the topic with other settings.
func refusal(err error) bool {
	return slices.ContainsFunc([]error{
		kerr.PolicyViolation, kerr.InvalidConfig, kerr.InvalidReplicaAssignment, kerr.InvalidReplicationFactor, kerr.InvalidRequest,
	}, func(code error) bool { return errors.Is(err, code) })
}

// fallBack finds out why Kafka has refused the first of the topics with the error cause, and returns
// the topics to ask for next. It drops the same preferences from the others, because a
// service has the same rules for all, and limits how many partitions it is asked for in a minute.
func (a *Admin) fallBack(ctx context.Context, refused []topic.Setting, cause error, brokers []topic.Broker, lost *concessions) ([]topic.Setting, error) {
	first := refused[0]
	dropped, err := unacceptable(first, cause, func(s topic.Setting) error {
		answers, err := a.requestTopics(ctx, []topic.Setting{s}, brokers, true)
		return errors.Join(err, answers[s.Name])
	})
	switch {
	case errors.Is(err, kerr.TopicAlreadyExists): // another member was faster
		return refused[1:], nil
	case refusal(err):
		needed := first.Without(first.Preferences()...)
		return nil, fmt.Errorf("Kafka refuses topic %s even with only what Belfry needs (partitions: %d, replicas: %d, cleanup.policy=%s): %w; "+
			"change the numbers with --shards, --partitions or --replication of `belfry topics create`, or ask Kafka's administrator to allow it",
			first.Name, needed.Partitions, needed.Replication, needed.Config[topic.CleanupPolicy], err)
	case err != nil:
		return nil, fmt.Errorf("creating topic %s: %w", first.Name, err)
	}
	next := make([]topic.Setting, 0, len(refused))
	for _, s := range refused {
		less := s.Without(dropped...)
		for _, p := range s.Preferences() {
			if !slices.Contains(less.Preferences(), p) {
				*lost = append(*lost, concession{s.Name, p})
			}
		}
		next = append(next, less)
	}
	return next, nil
}

// unacceptable returns the preferences of s that Kafka refuses: at least one, or an error. Services
// word their refusals differently, so it asks validate instead of reading cause. It drops
// preferences, the least important first, until Kafka accepts the rest, and then takes back
// each that was not the reason.
func unacceptable(s topic.Setting, cause error, validate func(topic.Setting) error) ([]topic.Preference, error) {
	var dropped []topic.Preference
	err := cause
	for _, p := range s.Preferences() {
		dropped = append(dropped, p)
		if err = validate(s.Without(dropped...)); !refusal(err) {
			break
		}
	}
	if err != nil {
		return nil, err
	}
	for i := len(dropped) - 2; i >= 0; i-- {
		fewer := slices.Delete(slices.Clone(dropped), i, i+1)
		switch err := validate(s.Without(fewer...)); {
		case err == nil:
			dropped = fewer
		case !refusal(err):
			return nil, err
		}
	}
	if slices.Equal(s.Without(dropped...).Preferences(), s.Preferences()) {
		return nil, cause // asking for the same again would not end
	}
	return dropped, nil
}

// concession is a preference that a topic does without.
type concession struct {
	topic      string
	preference topic.Preference
}

type concessions []concession

// report calls warn once for each cost that the created topics bear. warn may be nil.
func (all concessions) report(created []string, warn func(string)) {
	var costs []string
	settings, topics := map[string][]string{}, map[string][]string{}
	for _, c := range all {
		if cost := c.preference.Cost; slices.Contains(created, c.topic) {
			if settings[cost] == nil {
				costs = append(costs, cost)
			}
			settings[cost], topics[cost] = append(settings[cost], c.preference.String()), append(topics[cost], c.topic)
		}
	}
	distinct := func(words []string) []string { return slices.Compact(slices.Sorted(slices.Values(words))) }
	for _, cost := range costs {
		if warn != nil {
			warn(fmt.Sprintf("Kafka refuses %s for %s: %s", strings.Join(distinct(settings[cost]), ", "), kafka.Abbreviate(distinct(topics[cost])), cost))
		}
	}
}
