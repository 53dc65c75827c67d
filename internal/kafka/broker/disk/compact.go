package disk

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"
)

// EachLog calls see with every partition that has a folder, and with its topic. It goes on
// after errors, and returns them all.
func EachLog(data string, see func(*TopicEntry, *Partition) error) error {
	topics, err := ReadTopics(data)
	if err != nil {
		return err
	}
	all, err := Partitions(data)
	for _, p := range all {
		if at := slices.IndexFunc(topics, func(t TopicEntry) bool { return t.Name == p.Topic }); at >= 0 {
			if failed := see(&topics[at], &p); failed != nil {
				err = errors.Join(err, fmt.Errorf("topic %s, partition %d: %w", p.Topic, p.Number, failed))
			}
		}
	}
	return err
}

// Compact rewrites the compacted topics before kfake loads them. Earlier releases leave
// millions of batches there, which kfake would index and the scheduler would read. The
// folder must have been repaired and synced. If compact fails, the folder is still sound.
// now decides which tombstones have expired.
func Compact(data string, now time.Time, log *slog.Logger) error {
	err := EachLog(data, func(t *TopicEntry, p *Partition) error {
		if !t.Compacted() {
			return nil
		}
		r, err := NextRewrite(t, p, Bounds{Pinned: math.MaxInt64, Durable: math.MaxInt64, Written: time.Now()})
		if r == nil {
			return err
		}
		if err := r.Build(now); err != nil {
			return err
		}
		if err := r.Prepare(data); err != nil {
			return err
		}
		return errors.Join(r.Commit(data), FinishPlan(data))
	})
	if err != nil {
		log.Warn("cannot compact topics", "error", err)
	}
	return FinishPlan(data)
}
