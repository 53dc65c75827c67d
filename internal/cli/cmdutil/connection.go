package cmdutil

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"sync/atomic"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// DefaultListen is the address of up's broker, and the default broker of all
// other commands.
const DefaultListen = "127.0.0.1:9392"

// DefaultHTTP is the address of the web interface and the API.
const DefaultHTTP = "127.0.0.1:8080"

// Connection contains the flags of the commands that connect to Kafka.
type Connection struct{ settings.Connection }

// Options returns the client options, and logs warnings about unsafe settings.
func (c *Connection) Options(s *Session) (kafka.Options, error) {
	o, err := c.Connection.Options(SecretFolders(), s.Log)
	if err != nil {
		return o, UsageError(err)
	}
	return o, nil
}

// FindLogin returns the credentials that Options would have now.
func (c *Connection) FindLogin() kafka.SASL { return c.Login(SecretFolders()) }

// SecretFolders returns where up stores its broker's secret for other commands:
// in the user's settings folder, or else in a temporary one.
func SecretFolders() []string { return announcementFolders("brokers") }

func announcementFolders(name string) []string {
	var all []string
	if dir, err := os.UserConfigDir(); err == nil {
		all = append(all, filepath.Join(dir, "belfry", name))
	}
	return append(all, filepath.Join(HostFolder(), name))
}

// Names returns the names of the topics.
func (c *Connection) Names() topic.Names { return topic.Names{Prefix: c.Prefix} }

// Connected is a connection to Kafka for commands that print an answer.
type Connected struct {
	scan.Topics
	Admin *topicadmin.Admin
}

// Connect connects to Kafka and checks that the topics exist.
func (c *Connection) Connect(ctx context.Context, s *Session) (*Connected, error) {
	k, err := c.Dial(ctx, s)
	if err != nil {
		return nil, err
	}
	k.Shards, err = k.Admin.Shards(ctx)
	if err != nil {
		k.Close()
		if errors.Is(err, topicadmin.ErrNoTopics) {
			return nil, &exitError{ExitNotFound, err}
		}
		return nil, fmt.Errorf("looking for the topics: %w", err)
	}
	return k, nil
}

// Dial connects to Kafka without checking the topics.
func (c *Connection) Dial(ctx context.Context, s *Session) (*Connected, error) {
	o, err := c.Options(s)
	if err != nil {
		return nil, err
	}
	o.Log = s.QuietLog()
	fullDisk := fullDiskOfUp(o.SASL.PasswordFile)
	if fullDisk != "" {
		s.Note("warning: %s", fullDisk)
	}
	s.Progress.Say("reaching Kafka")
	seed, err := process.AwaitKafka(ctx, &o, c.FindLogin, c.Wait, o.Log)
	s.reachedKafka = err == nil
	if err != nil && fullDisk != "" {
		return nil, fmt.Errorf("%w\n%w", err, errFullDisk)
	}
	if err != nil {
		return nil, err
	}
	o.Brokers = []string{seed}
	cl, err := o.Client()
	if err != nil {
		return nil, err
	}
	return &Connected{
		Topics: scan.Topics{
			Kafka: o, Client: cl, Names: c.Names(), Decoded: new(atomic.Int64),
			OnTopic:  func(name string) { s.Progress.Say("reading " + name) },
			OnRecord: s.Progress.Count,
		},
		Admin: topicadmin.NewAdmin(cl, c.Names()),
	}, nil
}

// errFullDisk replaces the advice to start a broker.
var errFullDisk = errors.New(`"belfry up" waits while the disk of its data folder is full. Delete other files there`)

// fullDiskOfUp names the disk if a secret is that of a "belfry up" which cannot write. Otherwise it returns "".
func fullDiskOfUp(secret string) string {
	if secret == "" {
		return ""
	}
	dir := filepath.Dir(secret)
	lacking := broker.Exhausted(dir)
	if lacking == "" {
		return ""
	}
	return fmt.Sprintf(`the disk with the data folder %s has no free %s, so "belfry up" cannot write`, dir, lacking)
}
