package incarnation

import (
	"context"
	"errors"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

// ErrReplaced is the cause with which a worker's context is cancelled when a newer process has taken its name.
var ErrReplaced = errors.New("another worker has started with the same name. Give each worker a unique name")

// These bound the heartbeats in which a worker looks for earlier incarnations of its name: the last minute,
// with up to 800 workers. If the earlier incarnation is older than that and the host's clock was set back,
// schedulers tell the worker which number to exceed. It then ends and must be started once more.
const incarnationsSince, incarnationsLeast, incarnationsMost = time.Minute, 1_000, 50_000

// Self identifies one process of a worker. The goroutine that starts the worker writes it, through Load, Raise
// and RecordRestart, before it starts any other goroutine. From then on all goroutines read it without a lock.
type Self struct {
	Name      string
	StartedAt time.Time
	// Number is the incarnation. It is set by Load and Raise.
	Number int64
	// Previous is the latest heartbeat of the incarnation before this one, if Load found one.
	Previous member.Heartbeat
	// PreviousAnnouncements are the starts that only heartbeats of earlier incarnations may have announced.
	PreviousAnnouncements []member.Announcement
	// EndedFrom is as in member.Heartbeat. It is set by RecordRestart.
	EndedFrom int64

	members      Members
	restartsFile *os.File
}

// Members says where the heartbeats of earlier and later incarnations can be read.
type Members struct {
	Client *kgo.Client
	Kafka  kafka.Options
	Topic  string
	Lanes  int
}

// Mono returns the time since the worker was created, by the monotonic clock. All parts of the worker measure
// instants with it, so that they can be compared whatever the wall clock does.
func (s *Self) Mono() time.Duration { return time.Since(s.StartedAt) }

// Author returns the name and incarnation that every event of this worker carries. It must not be used before
// Number is final.
func (s *Self) Author() claim.Author { return claim.Author{Name: s.Name, Incarnation: s.Number} }

// Load reads the recent heartbeats under the worker's name, and chooses an incarnation above theirs. It also
// keeps the previous process's last heartbeat and the starts that it announced. It is called once at startup,
// before the first heartbeat.
func (s *Self) Load(ctx context.Context, members Members) error {
	s.members = members
	view, err := s.readHeartbeats(ctx, incarnationsLeast)
	former, found := view.Find(s.Name)
	// Compaction will replace the last heartbeat of a process that died long ago. Its runs count as
	// started unless this one repeats what it has announced.
	complete := found && former.Heard(former.Incarnation)
	if err == nil && !complete {
		view, err = s.readHeartbeats(ctx, incarnationsMost)
		former, found = view.Find(s.Name)
	}
	s.Number = view.Incarnation(s.Name, s.StartedAt)
	if found {
		s.Previous = former.Heartbeat
		s.PreviousAnnouncements = former.Announcements()
	}
	return err
}

// readHeartbeats returns the recent heartbeats under the worker's name, for Load and Replaced. least is the
// minimum number of records to look through. Unreadable records are skipped, because schedulers write the dead
// letters for those.
func (s *Self) readHeartbeats(ctx context.Context, least int64) (*member.View, error) {
	v := &member.View{}
	window := fetch.Window{Since: time.Now().Add(-incarnationsSince), MinRecords: least, MaxRecords: incarnationsMost}
	_, err := heartbeat.ReadLanes(ctx, s.members.Client, s.members.Kafka, s.members.Topic, s.members.Lanes, window, func(r *kgo.Record) error {
		if string(r.Key) != s.Name {
			return nil
		}
		if b, err := topic.DecodeHeartbeat(r.Value); err == nil {
			v.Observe(r.Partition, b)
		}
		return nil
	})
	return v, err
}

// Raise raises the incarnation above the one in c, if c names this worker. It is called at startup for each
// ControlReplaced that the control topic holds, and never after the first heartbeat. Without it, a worker
// whose clock was set back would be taken for the older process at every start.
func (s *Self) Raise(c run.Control) {
	if c.Member == s.Name {
		s.Number = max(s.Number, member.NextIncarnation(c.Incarnation, s.StartedAt))
	}
}

// Replaced reports whether err means that a newer process has taken the worker's name. A claimer asks after
// its session has failed, and before it starts another one, which would fence that process. Kafka also fences
// a producer whose transaction took too long, so the error alone proves nothing and the heartbeats decide.
func (s *Self) Replaced(ctx context.Context, err error) bool {
	if !errors.Is(err, kerr.ProducerFenced) && !errors.Is(err, kerr.InvalidProducerEpoch) && !errors.Is(err, kerr.FencedInstanceID) {
		return false
	}
	view, err := s.readHeartbeats(ctx, incarnationsLeast)
	return err == nil && view.Replaced(s.Name, s.Number)
}
