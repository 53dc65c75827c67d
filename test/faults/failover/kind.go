package main

import (
	"errors"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
)

// brokers is the number of brokers.
const brokers = 3

// kind is a kind of fault: a way to take a broker away and to bring it back.
type kind struct {
	name   string
	attack func(*testbed.Process) testbed.Attack
	// brief means that the broker is brought back as soon as it is gone.
	brief bool
	// apart means that each broker needs a network of its own.
	apart bool
	// victims is the number of brokers that are hit at the same time. It may be zero.
	victims int
	// member is the kind of member that is killed in the same second.
	member string
	// goal limits how much later runs may start than without the fault. It is
	// zero for kinds without a goal.
	goal time.Duration
}

func kinds() []kind {
	return []kind{
		{name: "kill", attack: testbed.Kill, victims: 1, goal: goalBeyond},
		{name: "freeze", attack: testbed.Freeze, victims: 1, goal: goalBeyond},
		{name: "cut", attack: testbed.Cut, victims: 1, goal: goalBeyond, apart: true},
		{name: "restart", attack: testbed.Terminate, victims: 1, goal: goalBeyond, brief: true},
		{name: "scheduler", member: "scheduler", goal: goalBeyond},
		{name: "kill+scheduler", attack: testbed.Kill, victims: 1, member: "scheduler", goal: goalBeyond},
		{name: "kill+worker", attack: testbed.Kill, victims: 1, member: "worker", goal: goalWorker},
		{name: "two", attack: testbed.Kill, victims: 2},
	}
}

const (
	// goalBeyond limits the additional lateness while a broker or a scheduler is gone,
	// compared with the latest run without a fault.
	goalBeyond = 250 * time.Millisecond
	// goalWorker is the same limit if a worker dies together with the broker.
	goalWorker = 6 * time.Second
)

func kindNames() []string {
	var names []string
	for _, k := range kinds() {
		names = append(names, k.name)
	}
	return names
}

func kindOf(name string) (kind, error) {
	for _, k := range kinds() {
		if k.name == name {
			return k, nil
		}
	}
	return kind{}, errors.New("no fault is called " + name)
}
