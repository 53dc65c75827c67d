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
	const query = "SELECT topic, partition, offset, at, why FROM unreadable ORDER BY at DESC, topic DESC, partition DESC, offset DESC"
	return view(ctx, d, func(q *snapshot) UnreadablePage {
		page := UnreadablePage{Count: q.Sum("unreadable"), Latest: []Unreadable{}}
		var u Unreadable
		var at int64
		for range q.Query(query).Rows(&u.Topic, &u.Partition, &u.Offset, &at, &u.Why) {
			u.At = model.Instant(at)
			page.Latest = append(page.Latest, u)
		}
		return page
	})
}

// Keys returns the keys of the jobs and locks that exist according to the history, by their topic.
func (d *Reader) Keys(ctx context.Context) (map[string]map[string]bool, error) {
	jobs, locks := map[string]bool{}, map[string]bool{}
	err := d.view(ctx, func(q *snapshot) {
		var name string
		for range q.Query("SELECT name FROM jobs WHERE digest IS NOT NULL").Rows(&name) {
			jobs[name] = true
		}
		for range q.Query("SELECT name FROM locks").Rows(&name) {
			locks[run.LockKey(name)] = true
		}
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
	return view(ctx, d, func(q *snapshot) model.TopicIDs {
		ids := model.TopicIDs{}
		var name string
		var id int64
		for range q.Query("SELECT name, n FROM sums WHERE name LIKE ?", model.TopicIDPrefix+"%").Rows(&name, &id) {
			ids[strings.TrimPrefix(name, model.TopicIDPrefix)] = id
		}
		return ids
	})
}
