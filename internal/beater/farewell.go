package beater

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"time"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/topic"
)

// Farewell is the last beat of a worker that died without one, and where to send it.
type Farewell struct {
	Kafka kafka.Options
	Topic string // members, with its prefix
	Beat  []byte // as topic.EncodeBeat returns it
}

// Mourn sends a Farewell, which is encoded as JSON. The keeper of the worker calls it when
// everything that the worker had started is dead.
func Mourn(farewell []byte, died time.Time) error {
	var f Farewell
	if err := json.Unmarshal(farewell, &f); err != nil {
		return fmt.Errorf("reading the farewell: %w", err)
	}
	beat, err := topic.DecodeBeat(f.Beat)
	if err != nil {
		return err
	}
	beat.At = died.UTC()
	log := slog.New(slog.NewTextHandler(os.Stderr, nil)).With("worker", beat.ID)
	b, err := New(Options{Kafka: f.Kafka, Topic: f.Topic, Lanes: beat.Lanes, Log: log})
	if err != nil {
		return err
	}
	defer b.Close()
	if !b.Last(beat) {
		return errors.New("the worker died, and Kafka did not take its last beat: schedulers notice it by its silence")
	}
	log.Info("the worker died, and schedulers were told")
	return nil
}
