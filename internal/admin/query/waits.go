package query

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"slices"
	"sync"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// addWaits sets the Wait of the jobs from their states. definition returns nil for an unknown job.
func (t *Topics) addWaits(ctx context.Context, jobs []admin.JobState, states States, definition func(string) *job.Job) (failed error) {
	s := admin.ReadSituation(ctx, t, t.now(), &failed)
	s.Locks = func() []admin.Lock { return states.Locks }
	s.Job, s.Running = definition, sync.OnceValue(func() (running []ledger.Run) {
		for _, st := range states.Jobs {
			running = append(running, slices.DeleteFunc(admin.Unfinished(&st), func(r ledger.Run) bool { return r.State != run.StateStarted })...)
		}
		slices.SortFunc(running, admin.OldestFirst)
		return running
	})
	for i := range jobs {
		name := jobs[i].Job.Job.Name
		st := states.Jobs[name]
		runs := admin.Unfinished(&st)
		jobs[i].Wait = cmp.Or(s.AllUnknown(runs, name), s.WaitOfJob(runs, st.Timers.WhyDueWait()))
	}
	return failed
}

// addVerdictWaits sets the Wait of the verdicts whose run has not started.
func (t *Topics) addVerdictWaits(ctx context.Context, verdicts []admin.Verdict) (failed error) {
	s := admin.ReadSituation(ctx, t, t.now(), &failed)
	s.Locks = sync.OnceValue(func() []admin.Lock {
		states, err := t.statesOf(ctx, nil, func(key string) bool { _, isLock := run.LockOf(key); return isLock })
		failed = cmp.Or(failed, err)
		return states.Locks
	})
	for i := range verdicts {
		for k := range verdicts[i].Hosts {
			child := &verdicts[i].Hosts[k]
			child.Wait = s.WaitOf(&child.Run)
		}
		if r := verdicts[i].Run; r != nil {
			verdicts[i].Wait = s.WaitOf(r)
		}
	}
	return failed
}

// pauses returns the latest audit record about a pause or its end for each job. It returns
// none if the audit log is missing or may not be read.
func (t *Topics) pauses(ctx context.Context) (map[string]audit.Record, error) {
	latest := map[string]audit.Record{}
	err := t.readAll(ctx, t.Names.Audit(), nil, func(r *kgo.Record) error {
		if !bytes.Contains(r.Value, []byte(audit.JobPause)) && !bytes.Contains(r.Value, []byte(audit.JobResume)) { // much faster than decoding
			return nil
		}
		if a, err := topic.DecodeAudit(r.Value); err == nil && admin.PausesOrResumes(&a) && !a.At.Before(latest[a.Job].At) {
			latest[a.Job] = a
		}
		return nil
	})
	if err != nil && !kafka.Denied(err) && kafka.Classify(err) != kafka.ClassTopicGone {
		return nil, fmt.Errorf("reading who paused the jobs: %w", err)
	}
	return latest, nil
}

// addPauses sets the Pause of the paused jobs.
func (t *Topics) addPauses(ctx context.Context, jobs []admin.JobState) error {
	read := sync.OnceValues(func() (map[string]audit.Record, error) { return t.pauses(ctx) })
	for i := range jobs {
		j := &jobs[i]
		if !j.Paused {
			continue
		}
		latest, err := read()
		if err != nil {
			return err
		}
		j.Pause = admin.PauseOf(&j.Job, j.Holds, new(latest[j.Job.Job.Name]))
	}
	return nil
}
