package read

import (
	"context"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/model"
)

// Unreadable returns the records that could not be read.
func (d *Reader) Unreadable(ctx context.Context) (UnreadablePage, error) {
	page := UnreadablePage{Latest: []Unreadable{}}
	err := d.view(ctx, func(q *snapshot) error {
		if _, err := q.first("SELECT n FROM sums WHERE name = 'unreadable'", nil, &page.Count); err != nil {
			return err
		}
		return q.each("SELECT topic, partition, offset, at, why FROM unreadable ORDER BY at DESC, topic DESC, partition DESC, offset DESC", nil,
			func(scan func(...any) error) error {
				var u Unreadable
				var at int64
				if err := scan(&u.Topic, &u.Partition, &u.Offset, &at, &u.Why); err != nil {
					return err
				}
				u.At = model.Instant(at)
				page.Latest = append(page.Latest, u)
				return nil
			})
	})
	return page, err
}

// Keys returns the keys of the jobs and locks that exist according to the history, by their topic.
func (d *Reader) Keys(ctx context.Context) (map[string]map[string]bool, error) {
	jobs, locks := map[string]bool{}, map[string]bool{}
	err := d.view(ctx, func(q *snapshot) error {
		const query = "SELECT name, false FROM jobs WHERE digest IS NOT NULL UNION ALL SELECT name, true FROM locks"
		return q.each(query, nil, func(scan func(...any) error) error {
			var name string
			var isLock bool
			err := scan(&name, &isLock)
			if isLock {
				locks[run.LockKey(name)] = true
			} else {
				jobs[name] = true
			}
			return err
		})
	})
	return map[string]map[string]bool{d.o.Names.Jobs(): jobs, d.o.Names.State(): locks}, err
}

// Unreadable is a record that could not be read.
type Unreadable struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	Offset    int64     `json:"offset"`
	At        time.Time `json:"at"`
	Why       string    `json:"why"`
}

// UnreadablePage contains the number of unreadable records and the latest of
// them, newest first, at most 100.
type UnreadablePage struct {
	Count  int64        `json:"count"`
	Latest []Unreadable `json:"latest"`
}

// TopicIDs returns the IDs of the topics to which Offsets belong, as far as they are known.
func (d *Reader) TopicIDs(ctx context.Context) (model.TopicIDs, error) {
	ids := model.TopicIDs{}
	err := d.view(ctx, func(q *snapshot) error {
		return q.each("SELECT name, n FROM sums WHERE name LIKE ?", []any{model.TopicIDPrefix + "%"}, func(scan func(...any) error) error {
			var name string
			var id int64
			err := scan(&name, &id)
			ids[strings.TrimPrefix(name, model.TopicIDPrefix)] = id
			return err
		})
	})
	return ids, err
}
