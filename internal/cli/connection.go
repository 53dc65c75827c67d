package cli

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// defaultListen is the address of up's broker, and the default broker of all
// other commands.
const defaultListen = "127.0.0.1:9392"

// defaultHTTP is the address of the web interface and the API.
const defaultHTTP = "127.0.0.1:8080"

// connection contains the flags of the commands that connect to Kafka.
type connection struct{ settings.Connection }

// options returns the client options, and logs warnings about unsafe settings.
func (c *connection) options(s *session) (kafka.Options, error) {
	o, err := c.Options(secretFolders(), s.log)
	if err != nil {
		return o, usageError(err)
	}
	return o, nil
}

// secretFolders returns where up stores its broker's secret for other commands:
// in the user's settings folder, or else in a temporary one.
func secretFolders() []string {
	var all []string
	if dir, err := os.UserConfigDir(); err == nil {
		all = append(all, filepath.Join(dir, "belfry", "brokers"))
	}
	return append(all, filepath.Join(hostFolder(), "brokers"))
}

func (c *connection) names() topic.Names { return topic.Names{Prefix: c.Prefix} }

// connected is a connection to Kafka for commands that print an answer.
type connected struct {
	query.Topics
	admin *kafka.Admin
}

// connect connects to Kafka and checks that the topics exist.
func (c *connection) connect(ctx context.Context, s *session) (*connected, error) {
	k, err := c.dial(ctx, s)
	if err != nil {
		return nil, err
	}
	k.Shards, err = k.admin.Shards(ctx)
	if err != nil {
		k.Close()
		if errors.Is(err, kafka.ErrNoTopics) {
			return nil, &exitError{exitNotFound, err}
		}
		return nil, fmt.Errorf("looking for the topics: %w", err)
	}
	return k, nil
}

// dial connects to Kafka without checking the topics.
func (c *connection) dial(ctx context.Context, s *session) (*connected, error) {
	o, err := c.options(s)
	if err != nil {
		return nil, err
	}
	o.Log = s.quietLog()
	s.progress.Say("reaching Kafka")
	seed, err := kafka.AwaitSeed(ctx, o, c.Wait, o.Log)
	if err != nil {
		return nil, err
	}
	o.Brokers = []string{seed}
	cl, err := o.Client()
	if err != nil {
		return nil, err
	}
	return &connected{
		Topics: query.Topics{
			Kafka: o, Client: cl, Names: c.names(),
			OnTopic:  func(name string) { s.progress.Say("reading " + name) },
			OnRecord: s.progress.Count,
		},
		admin: kafka.NewAdmin(cl, c.names()),
	}, nil
}
