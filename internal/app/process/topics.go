package process

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/scheduler/owner"
)

// checkWait is how long a check that the process can do without may delay its start.
const checkWait = 3 * time.Second

// openTopics makes sure at the start that the topics exist and may be used, and sets p.Topics. A host that has joined
// with a file skips the checks, because it lacks the rights for them.
func (p *Process) openTopics(ctx context.Context, clusters []string) error {
	mayCheck := p.Options.Join == nil
	if mayCheck {
		if err := p.refuseCopy(ctx); err != nil {
			return err
		}
	}
	if err := p.EnsureTopics(ctx, clusters); err != nil {
		return err
	}
	shards, err := p.Admin.Shards(ctx)
	if err != nil {
		return fmt.Errorf("looking for the topics: %w", err)
	}
	if mayCheck {
		p.checkSettings(ctx, clusters)
	}
	p.Topics = &scan.Topics{Kafka: p.Kafka, Client: p.Client, Writer: p.Writer, Names: p.Names, Shards: shards}
	return nil
}

// EnsureTopics creates the missing topics of the installation and of the clusters. It does nothing if the options
// leave that to an administrator.
func (p *Process) EnsureTopics(ctx context.Context, clusters []string) error {
	if !p.Options.CreateTopics {
		return nil
	}
	made, err := p.Admin.EnsureTopics(ctx, clusters, p.Options.Shards, topicadmin.EnsureOptions{SkipHidden: true, Warn: p.warnSetting})
	if err != nil {
		return fmt.Errorf("creating the topics: %w", err)
	}
	if len(made) > 0 {
		p.Log.Info("topics created", "count", len(made))
		p.Log.Debug("topics created", "names", made)
	}
	return nil
}

// refuseCopy returns an error if the topics are a mirror's copy of another Kafka, on which jobs would run a second time.
// A process that cannot tell starts nevertheless, because each owner of a shard checks this too.
func (p *Process) refuseCopy(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	if err := owner.CheckOriginal(ctx, p.Client, p.Names); errors.Is(err, owner.ErrCopy) {
		return err
	}
	return nil
}

// checkSettings logs unsafe settings of topics, which an administrator may have made. The
// process starts nevertheless, since stopping it would not save a record.
func (p *Process) checkSettings(ctx context.Context, clusters []string) {
	ctx, cancel := context.WithTimeout(ctx, checkWait)
	defer cancel()
	err := p.Admin.CheckSettings(ctx, clusters, p.warnSetting)
	switch {
	case errors.Is(err, topicadmin.ErrCleanupPolicy):
		p.Log.Error("a topic is misconfigured: Kafka will delete records that Belfry needs", "error", err)
	case err != nil: // the minimum rights do not include it
		p.Log.Debug("the settings of the topics were not checked", "error", err)
	}
}

// warnSetting logs that a topic lacks a setting that Belfry prefers, but can do without.
func (p *Process) warnSetting(text string) {
	p.Log.Warn("a topic does not have the recommended setting", "what", text)
}

// Installation returns a short ID that is the same for all processes on these topics, and tells their containers and traces
// from those of another installation. It is a hash of the random ID that Kafka gave to the topic members.
func (p *Process) Installation(ctx context.Context) (string, error) {
	name := p.Names.Members()
	members, err := metadata.DescribeTopic(ctx, p.Client, name)
	if err != nil {
		return "", fmt.Errorf("looking up topic %s: %w", name, err)
	}
	sum := sha256.Sum256([]byte(name + members.ID.String()))
	return hex.EncodeToString(sum[:4]), nil
}
