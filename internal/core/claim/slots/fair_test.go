package slots

import (
	"cmp"
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/claim/held"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// naiveShares applies the rules of fairQueue by looking at all runs.
type naiveShares struct {
	waiting, running []*held.Run
	served           map[string]time.Time
}

func ownerOf(h *held.Run) string { return h.Record.Job + string(h.Record.Trigger) }

func countAlike(all []*held.Run, h *held.Run) int {
	return len(slices.DeleteFunc(slices.Clone(all), func(o *held.Run) bool { return ownerOf(o) != ownerOf(h) }))
}

func (n *naiveShares) next() *held.Run {
	since := func(h *held.Run) int64 { return max(h.Record.NotBefore.Unix(), n.served[ownerOf(h)].Unix()) }
	return slices.MinFunc(n.waiting, func(a, b *held.Run) int { // only backfills have a trigger here
		return cmp.Or(cmp.Compare(a.Record.Trigger, b.Record.Trigger), countAlike(n.running, a)-countAlike(n.running, b), cmp.Compare(since(a), since(b)), compareDue(a, b))
	})
}

func (n *naiveShares) remove(h *held.Run) {
	is := func(o *held.Run) bool { return o == h }
	n.waiting, n.running = slices.DeleteFunc(n.waiting, is), slices.DeleteFunc(n.running, is)
	if countAlike(n.waiting, h)+countAlike(n.running, h) == 0 {
		delete(n.served, ownerOf(h))
	}
}

func TestFairQueueFollowsItsRules(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		var f fairQueue
		n := naiveShares{served: map[string]time.Time{}}
		for step := range int64(60) {
			now, all := held.Now{Wall: time.Unix(100+step, 0)}, slices.Concat(n.waiting, n.running)
			h := &held.Run{Number: step, Record: run.Run{
				ID: run.ID(fmt.Sprint(step)), Job: rapid.SampledFrom([]string{"a", "b", "c"}).Draw(t, "job"),
				Trigger:   rapid.SampledFrom([]run.Trigger{"", "", run.TriggerBackfill}).Draw(t, "trigger"),
				NotBefore: time.Unix(100+step-rapid.Int64Range(0, 20).Draw(t, "age"), 0),
			}}
			switch action := rapid.SampledFrom([]string{"add", "grant", "add", "remove", "adopt"}).Draw(t, "action"); {
			case action == "add":
				f.add(h)
				n.waiting = append(n.waiting, h)
			case action == "adopt":
				f.addRunning(h)
				n.running = append(n.running, h)
			case action == "grant" && len(n.waiting) > 0:
				h = n.next()
				require.True(t, slices.Equal([]*held.Run{h}, f.grant(1, now, func(*held.Run) bool { return true })), "the slot is for run %s", h.Record.ID)
				n.remove(h)
				n.running, n.served[ownerOf(h)] = append(n.running, h), now.Wall
			case action == "remove" && len(all) > 0:
				h = all[rapid.IntRange(0, len(all)-1).Draw(t, "run")]
				f.remove(h)
				n.remove(h)
			}
			require.Len(t, n.waiting, f.waiting)
		}
		for _, h := range slices.Concat(n.waiting, n.running) {
			f.remove(h)
		}
		require.Empty(t, f.shares)
	})
}

func TestScheduledRunsGoBeforeTimers(t *testing.T) {
	var f fairQueue
	for i := range 20 {
		f.add(&held.Run{Number: int64(i), Record: run.Run{ID: run.ID(fmt.Sprint(i)), Job: "a", Action: job.Action{Timers: &job.Timers{}}, Values: run.Values{TimerKey: "k"}}})
	}
	scheduled := &held.Run{Record: run.Run{ID: "later", Job: "a", NotBefore: time.Unix(100, 0)}}
	f.add(scheduled)
	require.Same(t, scheduled, f.grant(1, held.Now{}, func(*held.Run) bool { return true })[0])
}
