package scheduler

import (
	"context"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
)

func TestAReadingOnlyContinuesInTheLogThatItBeganIn(t *testing.T) {
	at := func(offset, second int64) *kgo.Record {
		return &kgo.Record{Offset: offset, Timestamp: time.Unix(second, 0)}
	}
	for name, c := range map[string]struct {
		log  []*kgo.Record
		want []int64
		err  error
	}{
		"unchanged":           {log: []*kgo.Record{at(0, 10), at(1, 11)}},
		"grown":               {log: []*kgo.Record{at(0, 10), at(1, 11), at(3, 12)}, want: []int64{3}},
		"cut":                 {log: []*kgo.Record{at(0, 10)}, err: errRewritten},
		"cut and grown again": {log: []*kgo.Record{at(0, 10), at(1, 20), at(2, 21)}, err: errRewritten},
		"compacted":           {log: []*kgo.Record{at(0, 10), at(2, 11)}, err: errRewritten},
	} {
		read := func(_ context.Context, _ string, from int64, _ kafka.Isolation, each func(*kgo.Record) error) (_ int64, err error) {
			for _, r := range c.log {
				if r.Offset >= from && err == nil {
					err = each(r)
				}
			}
			return 0, err
		}
		var got []int64
		_, err := readAfter(t.Context(), read, "state", bookmarkOf(at(1, 11)), func(r *kgo.Record) error {
			got = append(got, r.Offset)
			return nil
		})
		require.Equal(t, c.err, err, name)
		require.Equal(t, c.want, got, name)
	}
}

func TestAStandbyThatWasAwayPassesNothingOn(t *testing.T) {
	for away, kept := range map[time.Duration]bool{time.Minute: true, standbyFresh + time.Minute: false} {
		s := &standby{scheduler: &scheduler{}, cancel: func() {}, done: make(chan struct{}), reading: &reading{known: true}, at: time.Now().Add(-away)}
		close(s.done)
		require.Equal(t, kept, s.end().known, away)
	}
}
