package main

import (
	"bufio"
	"context"
	"fmt"
	"regexp"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// way is how old lines are on their way to a browser, in milliseconds.
type way struct {
	since int64 // what was written before does not count

	mu           sync.Mutex
	closed, sent []float64
}

// watchWay reads the output of a run from Kafka and from the server until ctx ends.
func (b *belfry) watchWay(ctx context.Context, run string) (*way, error) {
	w := &way{since: time.Now().Add(time.Second).UnixMilli()}
	stream, err := b.open(ctx, "/runs/"+run+"/follow")
	if err != nil {
		return nil, err
	}
	go func() {
		defer func() { _ = stream.Close() }() // it was read to its end
		lines := bufio.NewScanner(stream)
		lines.Buffer(nil, 1<<20)
		for lines.Scan() {
			w.note(&w.sent, lines.Text(), time.Now())
		}
	}()
	go func() {
		// It ends with ctx, and what it saw is printed.
		_ = fetch.Follow(ctx, b.kafka, b.names.Output("cluster-a"), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			o, err := topic.DecodeOutput(r.Value)
			w.note(&w.closed, string(o.Data), r.Timestamp)
			return err
		})
	}()
	return w, nil
}

// note adds the ages of the lines in a text. Each line is the time when it was
// written, in milliseconds.
func (w *way) note(ages *[]float64, text string, now time.Time) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, word := range regexp.MustCompile(`\b\d{13}\b`).FindAllString(text, -1) {
		if wrote, err := strconv.ParseInt(word, 10, 64); err == nil && wrote > w.since {
			*ages = append(*ages, float64(now.UnixMilli()-wrote))
		}
	}
}

func (w *way) print() {
	w.mu.Lock()
	defer w.mu.Unlock()
	fmt.Printf("age of a line when\nits chunk is closed:      %s\nthe server has sent it:   %s\n", quantiles(w.closed), quantiles(w.sent))
}
