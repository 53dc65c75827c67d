package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/archive"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// historyWait is how long a command waits for a local history to catch up.
	historyWait = 2 * time.Second
	// serviceData is the --data of belfry-server.service, whose sandbox keeps it from announcing its history.
	serviceData = "/var/lib/belfry-server"
)

// ErrNoHistory means that no "belfry up" and no server on this machine has a history of the installation.
var ErrNoHistory = errors.New("there is no history of these topics on this machine")

// HistoryFolders returns where servers announce their history files to the other commands of their user.
func HistoryFolders() []string { return announcementFolders("histories") }

// LocalHistory is the history file of a "belfry up" or a server on this machine.
type LocalHistory struct {
	*history.Shared
	Path string

	topics *scan.Topics
	// eventsRead is the sum of its offsets in the events topic when it was opened.
	eventsRead int64
}

// historyCandidate is a place where a history may be.
type historyCandidate struct {
	path string
	// configured says that the command's settings lead to it. Others may belong to any Kafka.
	configured bool
}

func (c *Connection) historyCandidates() (all []historyCandidate) {
	if secret := c.FindLogin().PasswordFile; secret != "" { // that of up is in its data folder
		all = append(all, historyCandidate{filepath.Join(filepath.Dir(secret), archive.HistoryFile), true})
	}
	if data := os.Getenv("BELFRY_DATA"); data != "" { // the server's image and the chart set it
		all = append(all, historyCandidate{filepath.Join(data, history.FileName), true})
	}
	for _, path := range broker.Announced(HistoryFolders()) {
		all = append(all, historyCandidate{path: path})
	}
	return append(all, historyCandidate{path: filepath.Join(serviceData, history.FileName)})
}

// FindHistory opens the local history of the topics, or returns ErrNoHistory. Of several, it takes the one that has read the most.
func (c *Connection) FindHistory(ctx context.Context, topics *scan.Topics) (*LocalHistory, error) {
	var best *LocalHistory
	failure := ErrNoHistory
	for _, candidate := range c.historyCandidates() {
		h, err := candidate.open(ctx, topics)
		switch {
		case errors.Is(err, ErrNoHistory):
		case err != nil && candidate.configured:
			failure = fmt.Errorf("reading the history %s: %w", candidate.path, err)
		case err != nil:
		case best == nil:
			best = h
		case h.eventsRead > best.eventsRead:
			best.Close()
			best = h
		default:
			h.Close()
		}
	}
	if best == nil {
		return nil, failure
	}
	return best, nil
}

func (c historyCandidate) open(ctx context.Context, topics *scan.Topics) (*LocalHistory, error) {
	shared, err := history.OpenShared(c.path, topics.Names)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, ErrNoHistory
	}
	if err != nil {
		return nil, err
	}
	h := &LocalHistory{Shared: shared, Path: c.path, topics: topics}
	if err := h.identify(ctx, c.configured); err != nil {
		h.Close()
		return nil, err
	}
	return h, nil
}

// identify returns ErrNoHistory if h belongs to other topics. Kafka has no topic IDs before version 2.8,
// and a new history has none for a moment, so a configured one only needs to have no other ID.
func (h *LocalHistory) identify(ctx context.Context, configured bool) error {
	events := h.topics.Names.Events()
	id, err := kafka.TopicID(ctx, h.topics.Client, events)
	if err != nil {
		return err
	}
	ids, err := h.TopicIDs(ctx)
	if err != nil {
		return err
	}
	assumed := configured && len(ids) == 0
	if !ids.Has(events, id) && !assumed {
		return ErrNoHistory
	}
	offsets, err := history.OffsetsIn(ctx, h.Path)
	for _, next := range offsets[events] {
		h.eventsRead += next
	}
	return err
}

// Close closes the file.
func (h *LocalHistory) Close() {
	_ = h.Shared.Close() // nothing was written
}

// AwaitTopic waits briefly until the history has what a topic has now, and reports whether it has.
func (h *LocalHistory) AwaitTopic(ctx context.Context, name string) (caughtUp bool, err error) {
	starts, err := fetch.AwaitOffsets(ctx, h.topics.Client, name, fetch.Start())
	if err != nil {
		return false, err
	}
	ends, err := fetch.AwaitOffsets(ctx, h.topics.Client, name, fetch.Stable())
	if err != nil {
		return false, err
	}
	err = Poll(ctx, historyWait, func() (bool, error) {
		read, err := history.OffsetsIn(ctx, h.Path)
		caughtUp = true
		for partition, end := range ends {
			caughtUp = caughtUp && max(starts[partition], read[name][partition]) >= end
		}
		return caughtUp, err
	})
	return caughtUp, err
}
