package topic

import (
	"maps"
	"slices"
)

// The topic configurations that Belfry treats specially.
const (
	CleanupPolicy = "cleanup.policy"
	MinInSync     = "min.insync.replicas"
	UncleanLeader = "unclean.leader.election.enable"
	TimestampType = "message.timestamp.type"
)

// LogAppendTime is the TimestampType with which brokers stamp the records.
const LogAppendTime = "LogAppendTime"

// compactAndDelete is the cleanup policy of topics whose records expire in any
// case. Compaction only makes them shorter.
const compactAndDelete = "compact,delete"

// Preference is a part of a Setting that Belfry asks for, but can work without:
// a configuration with its value, or the placement of lanes. Managed services
// refuse some of them.
type Preference struct {
	Name, Value string
	// Cost says what follows if Kafka refuses it.
	Cost string
}

// String returns the preference as Kafka's tools spell it.
func (p Preference) String() string {
	if p.Value == "" {
		return p.Name
	}
	return p.Name + "=" + p.Value
}

const placement = "replica placement"

// preferences lists all without their values, the least important first.
func preferences() []Preference {
	const (
		compaction = "Kafka compacts later, so scheduler failovers and `belfry members` read more"
		durability = "the brokers' default applies; `belfry doctor` reports it if it can lose records"
	)
	return []Preference{
		{Name: "min.cleanable.dirty.ratio", Cost: compaction},
		{Name: "segment.bytes", Cost: compaction},
		{Name: "segment.ms", Cost: compaction},
		{Name: "max.compaction.lag.ms", Cost: compaction},
		{Name: "min.compaction.lag.ms", Cost: compaction},
		{Name: placement, Cost: "Kafka places the replicas, and a failing broker can stall all heartbeats: runs cannot start until Kafka fails over"},
		{Name: UncleanLeader, Cost: durability},
		{Name: "delete.retention.ms", Cost: "tombstones expire after the brokers' default, usually a day; a server that is down for longer may miss a deletion"},
		{Name: TimestampType, Cost: "the brokers' default decides whose clock stamps the records, and so when they expire"},
		{Name: CleanupPolicy, Cost: "Kafka does not compact, so `belfry members` reads the heartbeats of a whole day"},
		{Name: "retention.bytes", Cost: "the brokers' size limit may delete records early"},
		{Name: "retention.ms", Cost: "records are kept for the brokers' default time"},
		{Name: MinInSync, Cost: durability},
	}
}

// Preferences returns what Belfry can do without in s, the least important first.
func (s Setting) Preferences() []Preference {
	config := s.unplaced().Config
	var all []Preference
	for _, p := range preferences() {
		value, has := config[p.Name]
		switch p.Name {
		case placement:
			has = s.Lanes
		case CleanupPolicy:
			has = value == compactAndDelete
		}
		if p.Value = value; has {
			all = append(all, p)
		}
	}
	return all
}

// Without returns a copy of s without the given preferences. It ignores those
// that s does not have with the same value.
func (s Setting) Without(dropped ...Preference) Setting {
	if slices.ContainsFunc(dropped, func(p Preference) bool { return p.Name == placement }) {
		s = s.unplaced()
	}
	s.Config = maps.Clone(s.Config)
	for _, p := range dropped {
		switch {
		case s.Config[p.Name] != p.Value:
		case p.Name == CleanupPolicy:
			s.Config[p.Name] = "delete"
		case p.Name == MinInSync && s.Lanes: // see unplaced
		default:
			delete(s.Config, p.Name)
		}
	}
	return s
}

// Minimal returns s with only the settings that managed services have in common:
// the cleanup policy and the retention.
func (s Setting) Minimal() Setting {
	return s.Without(slices.DeleteFunc(s.Preferences(), func(p Preference) bool {
		return p.Name == CleanupPolicy || p.Name == "retention.ms" || p.Name == "retention.bytes"
	})...)
}

// LosesRecords reports whether Kafka, with the given cleanup policy, would delete records
// that Belfry needs: old jobs by their age, or events because they share a key.
func (s Setting) LosesRecords(policy string) bool {
	want := s.Config[CleanupPolicy]
	return want != compactAndDelete && policy != want
}

// WithReplication returns s with n replicas, placed by Kafka if they are more than
// a placed lane has. With placeLanes, lanes keep their own number and placement,
// and n applies if Kafka refuses those.
func (s Setting) WithReplication(n int16, placeLanes bool) Setting {
	s.unplacedReplication = n
	switch {
	case !s.Lanes:
		return s.replicated(n)
	case n <= LaneCopies:
		s.Replication = n
	case !placeLanes:
		return s.unplaced()
	}
	return s
}

// unplaced returns s with replicas that Kafka places. Placed lanes depend on
// min.insync.replicas=1: with the usual default of 2, a lane of two replicas would
// take no heartbeat for as long as one of its brokers is down, and schedulers would
// declare nobody dead in that time. So both are given up together.
func (s Setting) unplaced() Setting {
	if !s.Lanes {
		return s
	}
	s.Lanes = false
	return s.replicated(s.unplacedReplication)
}

func (s Setting) replicated(n int16) Setting {
	s.Replication, s.Config = n, maps.Clone(s.Config)
	s.Config[MinInSync] = "1"
	if n >= 3 {
		s.Config[MinInSync] = "2"
	}
	return s
}
