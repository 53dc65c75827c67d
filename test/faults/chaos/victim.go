package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/observe"
)

// victim is a process or a thing that can be attacked. A thing only has a name.
type victim struct {
	*testbed.Process

	lab *lab
	// skew has the next process be another program; nil if that cannot be.
	skew func(program string)
}

// end kills the process unless it has died already.
func (v *victim) end(ctx context.Context) error {
	if v.Gone(ctx) {
		return nil
	}
	return v.Kill()
}

// The victims that are no processes.
const (
	jobsOf   = "jobs"
	queueOf  = "queue"  // of runs
	stateOf  = "state"  // the topic
	dnsOf    = "dns"    // the name server of members
	diskOf   = "disk"   // of diskOwner
	clocksOf = "clocks" // of brokers
)

func things() []string { return []string{jobsOf, queueOf, stateOf, dnsOf, diskOf, clocksOf} }

// server is the name of Belfry's server.
const server = "server"

// extras are the victims that are only there if an experiment has their names as tags.
func extras() []string { return []string{dnsOf, diskOf, clocksOf, server, up} }

// The victims that are chosen when they are attacked.
const (
	heartbeatsLeader = "beats-leader"      // the broker that leads the heartbeats
	timersLeader     = "timers-leader"     // the broker that leads the requests for timers
	controllerLeader = "controller-leader" // the active controller, a broker if there are ZooKeepers
	coordinator      = "coordinator"       // the broker that coordinates the transactions of the first shard
	keeperLeader     = "zookeeper-leader"
)

// keeper begins the names of ZooKeepers. As a tag of an experiment, it asks for a Kafka
// that has them.
const keeper = "zookeeper"

// kinds are those of which each zone has one.
func kinds() []string { return []string{"broker", "controller", "scheduler", "worker"} }

// victimNames lists all that an attack may name.
func victimNames() []string {
	all := append(things(), heartbeatsLeader, timersLeader, controllerLeader, coordinator, keeperLeader, "prometheus", "alertmanager", server, up)
	for _, kind := range append(kinds(), keeper, "zone") {
		for i := range zones {
			all = append(all, fmt.Sprintf("%s-%d", kind, i+1))
		}
	}
	return all
}

// victims finds the processes of a name.
func (l *lab) victims(ctx context.Context, name string) ([]*victim, error) {
	switch kind, number, _ := strings.Cut(name, "-"); {
	case name == heartbeatsLeader:
		return l.leaderOf(ctx, l.arm.Names.Members())
	case name == timersLeader:
		return l.leaderOf(ctx, l.arm.Names.Timers())
	case name == controllerLeader:
		id := l.kafka.Overseer.Controller(ctx)
		switch {
		case id < 1:
			return nil, errors.New("no controller is active")
		case id < kafkatest.FirstController:
			return []*victim{l.node(fmt.Sprintf("broker-%d", id))}, nil
		}
		return []*victim{l.node(fmt.Sprintf("controller-%d", id-kafkatest.FirstController+1))}, nil
	case name == keeperLeader:
		leader, err := l.kafka.KeeperLeader(ctx)
		if err != nil {
			return nil, err
		}
		return []*victim{l.node(leader)}, nil
	case name == coordinator:
		id := l.arm.Names.Prefix + "scheduler.0"
		found := l.kafka.Overseer.FindTxnCoordinators(ctx, id)[id]
		if found.Err != nil {
			return nil, found.Err
		}
		return []*victim{l.node(fmt.Sprintf("broker-%d", found.NodeID))}, nil
	case slices.Contains(things(), name):
		return []*victim{{Process: &testbed.Process{Name: name}, lab: l}}, nil
	case kind == "zone":
		var all []*victim
		for _, kind := range kinds() {
			one, err := l.victims(ctx, kind+"-"+number)
			if err != nil {
				return nil, err
			}
			all = append(all, one...)
		}
		return all, nil
	case kind == "broker" || kind == "controller" || kind == keeper:
		if l.kafka.Pids()[name] == 0 {
			return nil, fmt.Errorf("Kafka %s has no %s", l.kafka.Version(), name)
		}
		return []*victim{l.node(name)}, nil
	case kind == "scheduler" || kind == "worker" || kind == server || kind == up:
		return []*victim{l.member(name)}, nil
	default:
		return l.watcher(name)
	}
}

// leaderOf returns the broker that leads the first partition of a topic.
func (l *lab) leaderOf(ctx context.Context, topic string) ([]*victim, error) {
	leader, err := l.kafka.Overseer.Leader(ctx, topic, 0)
	if err != nil {
		return nil, err
	}
	return []*victim{l.node(fmt.Sprintf("broker-%d", leader))}, nil
}

func (l *lab) node(name string) *victim { return &victim{Process: l.kafka.Node(name), lab: l} }

func (l *lab) member(name string) *victim {
	p := testbed.Member(l.arm.Installation, name, l.arm.start)
	p.Host = l.hostOf(name)
	return &victim{Process: p, lab: l, skew: func(program string) { l.arm.Binaries[name] = program }}
}

// hostOf returns the host of a scheduler or worker, if it has one of its own.
func (l *lab) hostOf(member string) *kafkatest.Host {
	if l.apart != nil || member == server {
		return nil
	}
	return l.kafka.Spare(slices.Index(members(), member))
}

// beyondZoneOf returns the addresses of the hosts in the other zones.
func (l *lab) beyondZoneOf(name string) []string {
	var all []string
	for i := range zones {
		if zone := "-" + strconv.Itoa(i+1); !strings.HasSuffix(name, zone) {
			all = append(all, l.kafka.Host("broker"+zone).Address, l.hostOf("scheduler"+zone).Address, l.hostOf("worker"+zone).Address)
			if l.kafka.Version() != kafkatest.ZooKeeper {
				all = append(all, l.kafka.Host("controller"+zone).Address)
			}
		}
	}
	return all
}

// watcher is Prometheus or Alertmanager.
func (l *lab) watcher(name string) ([]*victim, error) {
	watch := l.arm.watch
	if watch == nil {
		return nil, fmt.Errorf("%s does not run here", name)
	}
	program := map[string]string{"prometheus": observe.Prometheus, "alertmanager": observe.Alertmanager}[name]
	stop := func() error { return watch.Kill(program) }
	p := &testbed.Process{
		Name: name, Pid: func() int { return watch.Pid(program) }, Kill: stop, Terminate: stop,
		Start: func(ctx context.Context) error { return watch.Resume(ctx, program) },
	}
	return []*victim{{Process: p, lab: l}}, nil
}
