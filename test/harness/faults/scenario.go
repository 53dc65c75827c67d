package faults

import (
	"errors"
	"fmt"
	"maps"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// Seconds is how long the faults go on.
const Seconds = 100

// Scenario is an installation of two schedulers and three workers.
type Scenario struct {
	t          *testing.T
	in         *site.Installation
	brokers    *kafkatest.Cluster
	workerArgs []string
}

// Start creates the topics and starts the members. workerArgs are further flags of the workers.
func Start(t *testing.T, in *site.Installation, brokers *kafkatest.Cluster, workerArgs ...string) *Scenario {
	s := &Scenario{t: t, in: in, brokers: brokers, workerArgs: workerArgs}
	_, err := in.Run(t.Context(), "topics", "create", "--clusters", in.Cluster, "--shards", "4")
	require.NoError(t, err)
	for _, name := range []string{"scheduler-1", "scheduler-2", "worker-1", "worker-2", "worker-3"} {
		s.start(name)
	}
	return s
}

// unique returns a name that no other test on this host uses, because a worker kills what an
// earlier one of its name has left.
func unique(name string) string { return fmt.Sprintf("%s-%d", name, os.Getpid()) }

func (s *Scenario) member(name string) *site.Process { return s.in.Members[unique(name)] }

func (s *Scenario) start(name string) {
	args := []string{"scheduler", "--clusters", s.in.Cluster}
	if strings.HasPrefix(name, "worker") {
		args = append([]string{"worker", "--cluster", s.in.Cluster}, s.workerArgs...)
	}
	require.NoError(s.t, s.in.StartMember(unique(name), args...))
}

// Inject causes the faults, and returns when all processes run again. aim is called before most
// of them. It waits until that many seconds after from, and then for a moment at which a fault hurts.
func (s *Scenario) Inject(from time.Time, aim func(seconds int)) {
	t, last := s.t, len(s.brokers.Brokers())-1
	at := func(seconds int) { site.Until(t, from.Add(time.Duration(seconds)*time.Second)) }

	aim(10) // until it counts as gone
	require.NoError(t, s.member("worker-1").Freeze())
	aim(18)
	s.member("worker-2").Kill()
	s.start("worker-2")
	at(24)
	s.member("scheduler-1").Kill()
	at(30)
	s.start("scheduler-1")
	aim(34) // until it counts as silent
	require.NoError(t, errors.Join(s.member("worker-3").Freeze(), s.member("scheduler-2").Freeze()))
	at(42)
	require.NoError(t, errors.Join(s.member("worker-3").Thaw(), s.member("scheduler-2").Thaw()))
	at(48)
	require.NoError(t, s.member("worker-1").Thaw())
	aim(54)
	require.NoError(t, s.brokers.Freeze(0))
	at(64)
	require.NoError(t, s.brokers.Thaw(0))
	aim(74)
	s.member("worker-1").Kill()
	s.start("worker-1")
	aim(82)
	s.member("worker-3").Kill()
	require.NoError(t, s.brokers.Kill(last))
	at(95)
	require.NoError(t, s.brokers.Restart(t.Context(), last))
	s.start("worker-3")
}

// Leave stops all members.
func (s *Scenario) Leave() { require.NoError(s.t, s.in.Leave(slices.Collect(maps.Keys(s.in.Members)))) }
