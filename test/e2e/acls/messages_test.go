package acls

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// messageJobs send to a topic that the worker may write to, one that it cannot see, and one that it
// can only see. Kafka refuses the last in the middle of a transaction.
const messageJobs = `defaults: {cluster: cluster-a}
jobs:
  - {name: granted, schedule: "@every 1s", kafka: {topic: billing.ticks}}
  - {name: hidden, schedule: "@every 1s", kafka: {topic: other.hidden}}
  - {name: visible, schedule: "@every 1s", kafka: {topic: other.visible}}
`

// messages checks that the rights for a policy's topics suffice, and that forbidden topics fail
// only their own jobs.
func (w *world) messages() {
	t, names := w.t, topic.Names{Prefix: topic.DefaultPrefix}
	write := func(name, text string) string {
		path := filepath.Join(w.dir, name)
		require.NoError(t, os.WriteFile(path, []byte(text), 0o600))
		return path
	}
	admin := kafka.Options{Brokers: w.kafka.Brokers(), SASL: kafka.SASL{Mechanism: "PLAIN", User: kafkatest.Admin, Password: kafkatest.Admin}}
	cl, err := admin.Client()
	require.NoError(t, err)
	defer cl.Close()
	for _, name := range []string{"billing.ticks", "other.hidden", "other.visible"} {
		_, err := w.as(kafkatest.Admin).Run(t.Context(), "topics", "create", "--topic", name)
		require.NoError(t, err)
	}
	require.NoError(t, acl.NewAdmin(cl, names).Grant(t.Context(), "User:sender",
		[]acl.ACL{{Resource: "topic", Name: "other.visible", Operations: []string{"describe"}}}))
	w.grant("worker", "sender", "--cluster", "cluster-a", "--policy", write("granted.yaml", "topics: [billing.*]"))
	worker, err := w.as("sender").Start("w-2", "worker", "--cluster", "cluster-a", "--policy", write("policy.yaml", "topics: [billing.*, other.*]"))
	require.NoError(t, err)
	_, err = w.as("operator").Run(t.Context(), "apply", "-f", write("messages.yaml", messageJobs))
	require.NoError(t, err)

	// More runs fail than the worker has transactional IDs, so each ID that a refusal uses up is missed.
	const runs = txn.MessageProducers + 4
	var outcomes map[string][]run.Outcome
	w.until("the runs of all three jobs", func() error {
		outcomes = map[string][]run.Outcome{}
		err := fetch.ReadAll(t.Context(), admin, names.Events(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			ev, err := topic.DecodeEvent(r.Value)
			if err == nil && ev.Type == run.EventFinished {
				outcomes[ev.Job] = append(outcomes[ev.Job], *ev.Outcome)
			}
			return err
		})
		if n := min(len(outcomes["granted"]), len(outcomes["hidden"]), len(outcomes["visible"])); n < runs {
			err = errors.Join(err, fmt.Errorf("only %d", n))
		}
		return err
	})
	require.NoError(t, worker.Leave(patience))
	for _, o := range outcomes["granted"] {
		require.Equal(t, run.StateSucceeded, o.State, "%+v", o)
	}
	for _, job := range []string{"hidden", "visible"} {
		for _, o := range outcomes[job] {
			require.Contains(t, o.StartFailure, "lacks the right WRITE on topic other."+job, "%+v", o)
		}
	}

	sent := map[string]int{}
	require.NoError(t, fetch.ReadAll(t.Context(), admin, "billing.ticks", nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		for _, h := range r.Headers {
			if h.Key == "Belfry-Due" {
				sent[string(h.Value)]++
			}
		}
		return nil
	}))
	require.GreaterOrEqual(t, len(sent), len(outcomes["granted"]))
	for due, n := range sent {
		require.Equal(t, 1, n, "messages of %s", due)
	}
}
