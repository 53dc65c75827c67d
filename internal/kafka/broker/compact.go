package broker

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"slices"
	"time"
)

// eachLog calls see with every partition that has a folder, and with its topic. It goes on
// after errors, and returns them all.
func eachLog(data string, see func(*topicEntry, *partition) error) error {
	topics, err := readTopics(data)
	if err != nil {
		return err
	}
	all, err := partitions(data)
	for _, p := range all {
		if at := slices.IndexFunc(topics, func(t topicEntry) bool { return t.Name == p.topic }); at >= 0 {
			if failed := see(&topics[at], &p); failed != nil {
				err = errors.Join(err, fmt.Errorf("topic %s, partition %d: %w", p.topic, p.number, failed))
			}
		}
	}
	return err
}

// compact rewrites the compacted topics before kfake loads them. Earlier releases leave
// millions of batches there, which kfake would index and the scheduler would read. The
// folder must have been repaired and synced. If compact fails, the folder is still sound.
func compact(data string, now time.Time, log *slog.Logger) error {
	err := eachLog(data, func(t *topicEntry, p *partition) error {
		if !t.compacted() {
			return nil
		}
		r, err := nextRewrite(t, p, bounds{pinned: math.MaxInt64, durable: math.MaxInt64, written: now})
		if r == nil {
			return err
		}
		if err := r.build(now); err != nil {
			return err
		}
		if err := r.prepare(data); err != nil {
			return err
		}
		return errors.Join(r.commit(data), finishPlan(data))
	})
	if err != nil {
		log.Warn("cannot compact topics", "error", err)
	}
	return finishPlan(data)
}
