package app

import (
	"bytes"
	"iter"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
)

// syncRules tells the embedded broker which records a power cut must not take away.
type syncRules struct{ names topic.Names }

// durable reports whether a write announces a start, or is something that a user is told has been accepted.
// A worker starts nothing before its announcement is acknowledged.
func (r syncRules) durable(w broker.Write) bool {
	switch n := r.names; w.Topic {
	case n.Jobs(), n.Commands(), n.Timers(), n.Audit(), n.Access(), n.Passive():
		return true
	case n.Dead(): // users close dead letters; shards write them in transactions
		return !w.Transactional
	case n.Events():
		return !w.Transactional && anyOf(w.Values, isStarting)
	case n.Members():
		return anyOf(w.Values, announcesStart)
	}
	return false
}

// result reports whether a write may have the result of an attempt. Without that, a power cut makes the run count as lost.
func (r syncRules) result(w broker.Write) bool {
	mentionsFinish := func(value []byte) bool { return bytes.Contains(value, []byte(run.EventFinished)) }
	return w.Topic == r.names.Events() && anyOf(w.Values, mentionsFinish)
}

// bulk reports whether a topic has the output of commands. One command can write so much of it that
// a sync would delay the starts of all others.
func (r syncRules) bulk(name string) bool {
	cluster, ok := r.names.Cluster(name)
	return ok && name == r.names.Output(cluster)
}

func anyOf(values iter.Seq[[]byte], matches func([]byte) bool) bool {
	for value := range values {
		if matches(value) {
			return true
		}
	}
	return false
}

func isStarting(value []byte) bool {
	if !bytes.Contains(value, []byte(run.EventStarting)) { // most events need not be decoded
		return false
	}
	ev, err := topic.DecodeEvent(value)
	return err == nil && ev.Type == run.EventStarting
}

func announcesStart(value []byte) bool {
	heartbeat, err := topic.DecodeHeartbeat(value)
	return err == nil && len(heartbeat.Claims.Announced) > 0
}
