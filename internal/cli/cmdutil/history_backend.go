package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"sync"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/dead"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
)

// OpenWithHistory is like Open, for the commands that look for old runs. Without a server, the
// history of a "belfry up" or a server on this machine supplies what Kafka has deleted.
func (c *BackendFlags) OpenWithHistory(ctx context.Context, s *Session) (*admin.Backend, error) {
	if c.Server != "" {
		return c.openServer(s)
	}
	k, err := c.Connect(ctx, s)
	if err != nil {
		return nil, err
	}
	return kafkaBackend(s, &k.Topics, &lazyHistory{connection: &c.Connection, topics: &k.Topics, session: s}), nil
}

// lazyHistory looks for the local history when it is first needed. Most answers are complete without it.
type lazyHistory struct {
	connection *Connection
	topics     *scan.Topics
	session    *Session

	searched, warned sync.Once
	found            *LocalHistory
}

// open returns the history, or nil.
func (h *lazyHistory) open(ctx context.Context) *LocalHistory {
	h.searched.Do(func() {
		var err error
		h.found, err = h.connection.FindHistory(ctx, h.topics)
		if err != nil && !errors.Is(err, ErrNoHistory) {
			h.warn(err)
		}
	})
	return h.found
}

func (h *lazyHistory) reader(ctx context.Context) runs.HistoryReader {
	if found := h.open(ctx); found != nil {
		return found
	}
	return nil
}

func (h *lazyHistory) warn(err error) {
	h.warned.Do(func() { h.session.Note("warning: runs that Kafka has deleted are not shown: %v", err) })
}

// completeLetters adds the dead letters that Kafka has deleted to its page.
func (h *LocalHistory) completeLetters(ctx context.Context, inKafka dead.Page, f dead.Filter) (dead.Page, error) {
	complete := func() (page dead.Page, completed bool, err error) {
		kept, err := h.DeadLetters(ctx, f)
		if err != nil {
			return page, false, err
		}
		return dead.CompletePage(inKafka, kept, f.Page)
	}
	page, completed, err := complete()
	if err != nil || !completed {
		return page, err
	}
	// A history that is behind would show a letter as open that has been requeued, and its run would be repeated twice.
	for _, name := range []string{h.topics.Names.Events(), h.topics.Names.Dead()} {
		caughtUp, err := h.AwaitTopic(ctx, name)
		if err != nil {
			return page, err
		}
		if !caughtUp {
			return page, fmt.Errorf("the history %s is behind Kafka. Start its server, or wait until that is ready", h.Path)
		}
	}
	page, _, err = complete()
	return page, err
}

// DeadLetters implements admin.Reader.
func (b *kafkaReader) DeadLetters(ctx context.Context, f dead.Filter) (dead.Page, error) {
	inKafka, err := b.Reader.DeadLetters(ctx, f)
	if err != nil || b.local == nil {
		return inKafka, err
	}
	h := b.local.open(ctx)
	if h == nil {
		return inKafka, nil
	}
	page, err := h.completeLetters(ctx, inKafka, f)
	if err != nil {
		b.local.warn(err)
		return inKafka, ctx.Err()
	}
	return page, nil
}

// close closes the history and the connection to Kafka.
func (b *kafkaReader) close() {
	if b.local != nil && b.local.found != nil {
		b.local.found.Close()
	}
	b.Topics.Close()
}
