package shard

import (
	"bytes"
	"os"
	"path/filepath"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
	"github.com/google/go-cmp/cmp/cmpopts"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard/store"
)

// CheckedStep is Step, but panics if a state has changed in a way that a new owner would not learn. It leaves out large
// shards, whose tests count the work of a Step.
func (s *Shard) CheckedStep(inputs []Input, now time.Time) Effects {
	const mostJobs, mostRuns = 100, 300
	if s.Jobs() > mostJobs || s.Unfinished() > mostRuns {
		return s.Step(inputs, now)
	}
	before := make(map[*store.Job]store.Job, s.Jobs())
	for _, j := range s.store.All() {
		was := *j
		if j.State != nil {
			was.State = new(jobstate.Snapshot(*j.State))
		}
		before[j] = was
	}
	s.decide(inputs, now)

	next := New(s.store.Config, nil)
	var unwritten []*store.Job
	for _, j := range s.store.All() {
		was, existed := before[j]
		if existed && j.State != nil && !j.Written() && !s.store.IsAside(j.Name) {
			next.store.Open(&was)
			next.store.Add(was.State)
			unwritten = append(unwritten, j)
		}
	}
	next.replayStep(inputs, s.store.Out.Events, s.store.ReadUpTo())
	for _, j := range unwritten {
		has, replayed := jobstate.Snapshot(*j.State), *next.store.Job(j.Name).State
		if reflect.DeepEqual(has, replayed) {
			continue
		}
		if diff := cmp.Diff(replayed, has, cmpopts.EquateEmpty()); diff != "" {
			panic("the state of " + j.Name + " has changed without an event or a call of Write:\n" + diff)
		}
	}
	return s.store.EndStep(now)
}

// replayStep applies the reports and the decisions of a Step in the order in which its owner has handled them.
func (s *Shard) replayStep(inputs []Input, events []run.Event, read int64) {
	for _, in := range inputs {
		if r, isReport := in.(Reported); isReport && r.Event.Type.FromWorker() {
			s.reports.unplayed = append(s.reports.unplayed, run.Logged{Event: r.Event, Offset: r.Offset})
		}
	}
	for _, ev := range events {
		s.Replay(run.Logged{Event: ev, Offset: read})
	}
	s.reports.playReports(read)
}

func TestAllTestsCheckTheirSteps(t *testing.T) {
	paths, err := filepath.Glob("*_test.go")
	require.NoError(t, err)
	for _, path := range paths {
		source, err := os.ReadFile(path)
		require.NoError(t, err)
		exempt := strings.HasSuffix(path, "bench_test.go") || path == "checked_step_test.go"
		unchecked := !exempt && bytes.Contains(source, []byte(".Step("))
		require.False(t, unchecked, "%s must call CheckedStep", path)
	}
}
