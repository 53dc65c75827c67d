package heartbeat

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// LastHeartbeat is the last heartbeat of a worker that died without one, and where to send it.
type LastHeartbeat struct {
	Kafka     kafka.Options
	Topic     string // members, with its prefix
	Heartbeat member.Heartbeat
}

// SendLastHeartbeat sends a LastHeartbeat, as topic.Marshal has encoded it. The keeper of the worker calls it when
// everything that the worker had started is dead.
func SendLastHeartbeat(encoded []byte, died time.Time) error {
	var f LastHeartbeat
	if err := topic.Unmarshal(encoded, &f); err != nil {
		return fmt.Errorf("reading the last heartbeat: %w", err)
	}
	// The keeper was started without these variables, which may hold secrets.
	for _, entry := range f.Kafka.Environment {
		name, value, _ := strings.Cut(entry, "=")
		if err := os.Setenv(name, value); err != nil {
			return fmt.Errorf("setting %s for the last heartbeat: %w", name, err)
		}
	}
	f.Kafka.Credentials = new(kafka.CredentialCache)
	heartbeat := f.Heartbeat
	heartbeat.At = died.UTC()
	log := slog.New(slog.NewTextHandler(os.Stderr, nil)).With("worker", heartbeat.ID)
	b, err := New(Options{Kafka: f.Kafka, Topic: f.Topic, Lanes: heartbeat.Lanes, Log: log})
	if err != nil {
		return err
	}
	defer b.Close()
	if !b.Last(heartbeat) {
		return errors.New("the worker died, and Kafka did not accept its last heartbeat. Schedulers will notice that its heartbeats have stopped")
	}
	log.Info("the worker process died. The schedulers were notified, and reassign its runs or mark them as lost")
	return nil
}
