package topic

import (
	"cmp"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
)

// parkedPrefix begins the key of a jobstate.ParkedRetry, which is "~retry:JOB:RUN". The key has no
// blank, so older releases take it for no timer, and leave the record to a later owner.
const parkedPrefix = "~retry:"

func parkedKey(r *jobstate.ParkedRetry) string { return parkedPrefix + r.Job + ":" + string(r.Run) }

// ParkedName returns the job and the run that a key in timer-state names, if it is that of a parked retry.
func ParkedName(key string) (name string, id run.ID, ok bool) {
	rest, ok := strings.CutPrefix(key, parkedPrefix)
	name, rest, _ = strings.Cut(rest, ":")
	return name, run.ID(rest), ok
}

// TimerStateJob returns the job whose timer or parked retry has a key in timer-state. It returns
// false for the shard's own records.
func TimerStateJob(key string) (string, bool) {
	if name, _, ok := ParkedName(key); ok {
		return name, true
	}
	n, ok := timer.NameOf(key)
	return n.Job, ok
}

func encodeParked(r jobstate.ParkedRetry) ([]byte, error) {
	if len(r.Active) == 0 {
		return nil, nil
	}
	r.V = Version
	return encode(&r)
}

// RestoreTimerState adds a record of timer-state to what a shard loads. Records must come in the order
// of the log. It ignores the shard's own records. A damaged one counts as a deletion, because its run may
// have started, and the error then wraps timer.ErrDamaged.
func RestoreTimerState(into *shard.TimersLoaded, key string, value []byte) error {
	if name, id, ok := ParkedName(key); ok {
		into.Parked.Put(&jobstate.ParkedRetry{Job: name, Run: id})
		return restoreParked(into.Parked, key, value)
	}
	if n, ok := timer.NameOf(key); ok {
		return into.Store.Restore(timer.Write{Name: n, Value: value})
	}
	return nil
}

func restoreParked(into jobstate.ParkedByJob, key string, value []byte) error {
	if len(value) == 0 {
		return nil
	}
	r := new(jobstate.ParkedRetry)
	err := decode(value, r, &r.V)
	if errors.Is(err, ErrVersion) {
		return err
	}
	if err := cmp.Or(err, checkParked(r, key)); err != nil {
		return fmt.Errorf("%w: %w", timer.ErrDamaged, err)
	}
	into.Put(r)
	return nil
}

func checkParked(r *jobstate.ParkedRetry, key string) error {
	if parkedKey(r) != key || len(r.Active) == 0 || r.Active[0].ID != r.Run {
		return errors.New("invalid record: a timer's stored retry does not match the record's key")
	}
	var b bounds
	b.length("active", len(r.Active), job.MaxHosts+1)
	for i := range r.Active {
		if a := &r.Active[i]; i > 0 && a.ID != run.ChildID(r.Run, a.Host) {
			return errors.New("invalid record: a timer's stored retry includes a host run that belongs to another run")
		}
		b.checkActive(&r.Active[i])
	}
	return b.err
}
