package embedded

import (
	"bytes"
	"iter"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
)

// syncRules tells the embedded broker which records a power cut must not take away.
type syncRules struct{ names topic.Names }

// durable reports whether the broker must sync a write to disk before it acknowledges it. There are two cases. The
// write announces the start of a run, which must not be repeated after a power cut. Or it is a user's change, which the
// user is told has been accepted.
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

// result reports whether a write may contain the result of an attempt. The broker syncs such a write soon, because
// after a power cut a run without its result counts as lost.
func (r syncRules) result(w broker.Write) bool {
	mentionsFinish := func(value []byte) bool { return bytes.Contains(value, []byte(run.EventFinished)) }
	return w.Topic == r.names.Events() && anyOf(w.Values, mentionsFinish)
}

// bulk reports whether a topic has the output of commands, which the broker leaves out of its urgent syncs. One command
// can write so much that syncing it would delay the starts of all others.
func (r syncRules) bulk(name string) bool {
	cluster, ok := r.names.Cluster(name)
	return ok && name == r.names.Output(cluster)
}

// anyOf reports whether one of the records of a write matches. It stops at the first that does, because each may have
// to be decoded.
func anyOf(values iter.Seq[[]byte], matches func([]byte) bool) bool {
	for value := range values {
		if matches(value) {
			return true
		}
	}
	return false
}

// isStarting reports whether a record of the topic events says that a worker is about to start a run. The broker must
// sync that to disk.
func isStarting(value []byte) bool {
	if !bytes.Contains(value, []byte(run.EventStarting)) { // most events need not be decoded
		return false
	}
	ev, err := topic.DecodeEvent(value)
	return err == nil && ev.Type == run.EventStarting
}

// announcesStart reports whether a record of the topic members is a heartbeat in which a worker announces runs that it
// will start. The broker must sync that to disk.
func announcesStart(value []byte) bool {
	heartbeat, err := topic.DecodeHeartbeat(value)
	return err == nil && len(heartbeat.Claims.Announced) > 0
}
