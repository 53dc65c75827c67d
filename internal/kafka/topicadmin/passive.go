package topicadmin

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// Passive reports whether this Kafka is marked passive: schedulers must not work,
// because another Kafka is in use. The mark is a topic.
func (a *Admin) Passive(ctx context.Context) (bool, error) {
	details, err := a.topics(ctx, a.names.Passive())
	return len(details) > 0, err
}

// SetPassive marks this Kafka, or removes the mark, and waits until the brokers know it.
func (a *Admin) SetPassive(ctx context.Context, passive bool) error {
	if err := a.markPassive(ctx, passive); err != nil {
		return err
	}
	return a.AwaitPassive(ctx, passive)
}

// AwaitPassive waits until every broker that answers says that the mark is set, or that it is not.
// Brokers learn of a change one by one, and until then Passive may give either answer.
func (a *Admin) AwaitPassive(ctx context.Context, passive bool) error {
	ctx, cancel := context.WithTimeout(ctx, createTimeout)
	defer cancel()
	for {
		answers, err := a.askBrokers(ctx, a.names.Passive())
		if err != nil {
			return err
		}
		said := map[bool]bool{}
		for _, err := range answers {
			switch {
			case kafka.Denied(err):
				return kafka.NeedsRight(fmt.Errorf("describing topic %s: %w", a.names.Passive(), err), "Describe on it")
			case err == nil, errors.Is(err, kerr.LeaderNotAvailable):
				said[true] = true
			case errors.Is(err, kerr.UnknownTopicOrPartition):
				said[false] = true
			}
		}
		// The client may still use metadata of this age.
		if !clock.Sleep(ctx, kafka.MetadataMinAge+time.Millisecond) {
			return fmt.Errorf("waiting for the brokers to agree on whether topic %s exists: %w", a.names.Passive(), ctx.Err())
		}
		if said[passive] && !said[!passive] {
			return nil
		}
	}
}

func (a *Admin) markPassive(ctx context.Context, passive bool) error {
	name := a.names.Passive()
	if passive {
		_, err := a.create(ctx, []topic.Setting{{Name: name, Partitions: 1, Replication: -1, Config: map[string]string{topic.CleanupPolicy: "compact"}}}, nil, nil)
		return err
	}
	_, err := a.adm.DeleteTopic(ctx, name)
	if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
		return kafka.NeedsRight(fmt.Errorf("deleting topic %s: %w", name, err), "Delete on it")
	}
	return nil
}

// SetPassiveNote marks this Kafka, with a note that lasts as long as the mark.
func (a *Admin) SetPassiveNote(ctx context.Context, o kafka.Options, note []byte) error {
	if err := a.SetPassive(ctx, true); err != nil {
		return err
	}
	name := a.names.Passive()
	cl, err := o.Client() // one that has written to an earlier mark would keep its topic ID
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := cl.ProduceSync(ctx, &kgo.Record{Topic: name, Key: []byte("note"), Value: note}).FirstErr(); err != nil {
		return kafka.NeedsRight(fmt.Errorf("writing to %s: %w", name, err), "Write on it")
	}
	return nil
}

// MoveRecord says where the jobs of a data folder or a Kafka are moving or have moved. It is the note of a passive mark.
type MoveRecord struct {
	To      string `json:"to"`       // the brokers and the prefix, for people
	TopicID string `json:"topic_id"` // of the jobs topic there, or a digest of its Origin
	Mark    string `json:"mark"`     // identifies the import there
	Done    bool   `json:"done"`     // the jobs run there
	// Folder is set in the note of a data folder, from which nothing is forwarded after its move.
	Folder bool `json:"folder,omitzero"`
	// OutputLeft says that the output of runs has yet to be copied.
	OutputLeft bool `json:"output_left,omitzero"`
	// AwaySince is when the jobs left. It is zero once they are back.
	AwaySince time.Time `json:"away_since,omitzero"`
}

// WaitingKeyPrefix and a scheduler's name are the key of the tombstones by which it shows in the members topic that it
// waits for the end of the passive mark. Readers of heartbeats pass over them.
const WaitingKeyPrefix = "~waiting/"

// PassiveCheck is the name of the check for the passive mark.
const PassiveCheck = "passive mark"

// PassiveFinding says how jobs come to a passive Kafka. flags point the advice at that Kafka.
func PassiveFinding(flags string) Finding {
	return Finding{
		Check:   PassiveCheck,
		Problem: "this Kafka is marked passive (on standby), so its schedulers do not start jobs",
		Remedy: `if "belfry move" or "belfry recover" was interrupted, run it again. To bring the jobs here from another Kafka, use "belfry move", ` +
			`or "belfry recover" if that Kafka is lost. ` +
			`Only if no other Kafka has the jobs, use "belfry passive off ` + flags + `"; see docs/operating/recovery.md`,
	}
}
