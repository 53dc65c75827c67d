package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// addLanes gives members as many lanes as in a new installation, each on its
// own brokers. This also moves the first lane.
func (a *Admin) addLanes(ctx context.Context, n int32) error {
	details, err := a.brokers(ctx)
	if err != nil {
		return err
	}
	name := a.names.Members()
	switch lanes := topic.Lanes(len(details)); {
	case lanes == 1:
		return fmt.Errorf("topic %s can only have one lane (heartbeat partition), because more need three brokers and only %d answer", name, len(details))
	case n != lanes:
		return fmt.Errorf("topic %s can have %d lanes on %d brokers, not %d", name, lanes, len(details), n)
	}
	topics, err := a.topics(ctx, name)
	if err != nil {
		return err
	}
	has := len(topics[name].Partitions)
	switch {
	case has == 0:
		return ErrNoTopics
	case has > int(n):
		return fmt.Errorf("topic %s has %d partitions already, and Kafka cannot remove partitions", name, has)
	}
	replicas := topic.LaneReplicas(brokersOf(details), int(n), topic.LaneCopies)
	if err := a.setMinISROne(ctx, name); err != nil {
		return fmt.Errorf("setting min.insync.replicas of topic %s to 1: %w", name, err)
	}
	// Kafka adds only partitions with as many replicas as the others have.
	if err := a.reassignLanes(ctx, name, replicas[:has]); err != nil {
		return fmt.Errorf("moving the lanes of topic %s: %w", name, err)
	}
	if err := a.createLanes(ctx, name, replicas, has); err != nil {
		return fmt.Errorf("adding lanes to topic %s: %w", name, err)
	}
	return a.awaitLeaders(ctx, map[string]int{name: int(n)})
}

// reassignTimeout bounds the wait until Kafka has copied the existing lanes.
const reassignTimeout = 5 * time.Minute

// setMinISROne lets a lane accept heartbeats while one of its brokers is dead.
func (a *Admin) setMinISROne(ctx context.Context, name string) error {
	least := "1"
	altered, err := a.adm.AlterTopicConfigs(ctx, []kadm.AlterConfig{{Name: topic.MinInSync, Value: &least}}, name)
	if err != nil {
		return err
	}
	for _, t := range altered {
		if t.Err != nil {
			err = fmt.Errorf("%w%s", t.Err, detail(&t.ErrMessage))
		}
	}
	return err
}

// createLanes adds the partitions from number has on, on the given brokers.
func (a *Admin) createLanes(ctx context.Context, name string, replicas [][]int32, has int) error {
	if has == len(replicas) {
		return nil
	}
	req := kmsg.NewPtrCreatePartitionsRequest()
	req.TimeoutMillis = int32(createTimeout.Milliseconds())
	t := kmsg.NewCreatePartitionsRequestTopic()
	t.Topic, t.Count = name, int32(len(replicas))
	for _, brokers := range replicas[has:] {
		of := kmsg.NewCreatePartitionsRequestTopicAssignment()
		of.Replicas = brokers
		t.Assignment = append(t.Assignment, of)
	}
	req.Topics = append(req.Topics, t)
	resp, err := req.RequestWith(ctx, a.cl)
	if err != nil {
		return err
	}
	for _, t := range resp.Topics {
		if err := kerr.ErrorForCode(t.ErrorCode); err != nil {
			return fmt.Errorf("%w%s", err, detail(t.ErrorMessage))
		}
	}
	return nil
}

// reassignLanes moves the existing partitions to the given brokers, and waits until they are
// there.
func (a *Admin) reassignLanes(ctx context.Context, name string, replicas [][]int32) error {
	ctx, cancel := context.WithTimeout(ctx, reassignTimeout)
	defer cancel()
	var req kadm.AlterPartitionAssignmentsReq
	var lanes kadm.TopicsSet
	for lane, brokers := range replicas {
		req.Assign(name, int32(lane), brokers)
		lanes.Add(name, int32(lane))
	}
	resp, err := a.adm.AlterPartitionAssignments(ctx, req)
	if err == nil {
		err = resp.Error()
	}
	for err == nil {
		var moving kadm.ListPartitionReassignmentsResponses
		moving, err = a.adm.ListPartitionReassignments(ctx, lanes)
		if err == nil && len(moving[name]) == 0 {
			return nil
		}
		clock.Sleep(ctx, kafka.RetryBackoff)
		err = errors.Join(err, ctx.Err())
	}
	return err
}
