package broker

import (
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// space refuses records while the disk is nearly full. It does so
// early enough that transactions can still be ended. Clients retry until there
// is more space. Only the broker's goroutine uses it.
type space struct {
	failure *diskFailure
	dir     string
	reserve uint64
	log     *slog.Logger

	checked time.Time // when free was measured
	free    uint64
	since   uint64    // bytes accepted since then
	said    time.Time // when a refusal was last logged

	// grown gets a value for the cleaner each time that growth has reached growthStep.
	growth uint64
	grown  chan struct{}
	// refused is when records were last refused.
	refused time.Time

	full failureTime // read by other goroutines
}

const (
	// spaceEvery and spaceBytes limit how old the measurement may be.
	spaceEvery = 100 * time.Millisecond
	spaceBytes = 1 << 20
	sayEvery   = time.Minute
)

func newSpace(dir string, reserve uint64, failure *diskFailure, log *slog.Logger) (*space, error) {
	s := &space{dir: dir, reserve: reserve, failure: failure, log: log, grown: make(chan struct{}, 1)}
	if !s.hasRoom(0) {
		return nil, fmt.Errorf("the disk of %s is full: %d MiB are free, but %d MiB are required", dir, s.free>>20, reserve>>20)
	}
	return s, nil
}

// freeSpace returns the free bytes of the disk that contains dir.
func freeSpace(dir string) (uint64, error) {
	var stat unix.Statfs_t
	err := unix.Statfs(dir, &stat)
	return stat.Bavail * uint64(stat.Bsize), err
}

// hasRoom reports whether n more bytes can be written.
func (s *space) hasRoom(n uint64) bool {
	now := time.Now()
	if now.Sub(s.checked) > spaceEvery || s.since > spaceBytes {
		free, err := freeSpace(s.dir)
		if errors.Is(err, unix.ENOENT) { // writes to the open files would still succeed
			s.failure.set(fmt.Errorf("%s was deleted or moved. Put it back, or restore a backup", s.dir))
			return false
		}
		if err != nil {
			s.log.Error("cannot check the free space of the data folder", "folder", s.dir, "error", err)
			return true
		}
		s.free, s.since, s.checked = free, 0, now
	}
	s.since += n
	if s.free >= s.reserve+s.since {
		s.full.end()
		return true
	}
	s.full.begin(now)
	if now.Sub(s.said) > sayEvery {
		s.said = now
		s.log.Error("the disk is full; no records are accepted until there is more space", "folder", s.dir,
			"free_bytes", s.free, "needed_bytes", s.reserve)
	}
	return false
}

// produce returns an error response if there is not enough space, or nil.
func (s *space) produce(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.ProduceRequest)
	var n uint64
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			n += uint64(len(p.Records))
		}
	}
	s.noteGrowth(n)
	if s.hasRoom(n) {
		return nil
	}
	s.refused = time.Now()
	resp := req.ResponseKind().(*kmsg.ProduceResponse)
	for _, t := range req.Topics {
		refused := kmsg.NewProduceResponseTopic()
		refused.Topic, refused.TopicID = t.Topic, t.TopicID
		for _, p := range t.Partitions {
			answer := kmsg.NewProduceResponseTopicPartition()
			answer.Partition, answer.ErrorCode = p.Partition, kerr.KafkaStorageError.Code
			refused.Partitions = append(refused.Partitions, answer)
		}
		resp.Topics = append(resp.Topics, refused)
	}
	return resp
}

// noteGrowth also counts bytes that are refused: deleting output may make room for them.
func (s *space) noteGrowth(n uint64) {
	s.growth += n
	if s.growth < growthStep {
		return
	}
	s.growth = 0
	select {
	case s.grown <- struct{}{}:
	default:
	}
}

// createTopics returns an error response if there is not enough space, or nil.
func (s *space) createTopics(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.CreateTopicsRequest)
	if s.hasRoom(0) {
		return nil
	}
	resp := req.ResponseKind().(*kmsg.CreateTopicsResponse)
	for _, t := range req.Topics {
		refused := kmsg.NewCreateTopicsResponseTopic()
		refused.Topic, refused.ErrorCode = t.Topic, kerr.KafkaStorageError.Code
		refused.ErrorMessage = new("the disk of the embedded broker is full")
		resp.Topics = append(resp.Topics, refused)
	}
	return resp
}

// coordinate refuses a request that appends to a state log once another program has taken most of the reserve.
// The broker would otherwise wait for space, and could not tell clients that the disk is full.
func (s *space) coordinate(req kmsg.Request) kmsg.Response {
	if s.hasRoom(0) || s.free >= s.reserve/32 {
		return nil
	}
	return coordinatorUnavailable(req)
}

// confirmFull reports whether the disk is full, after a write has said so. Any goroutine may call it.
func (s *space) confirmFull() bool {
	free, err := freeSpace(s.dir)
	full := err == nil && free < s.reserve || outOfInodes(s.dir)
	if full && s.full.get().IsZero() {
		s.full.begin(time.Now())
		s.log.Error("the disk is full; the embedded broker waits until there is more space", "folder", s.dir)
	}
	return full
}

// Exhausted returns what the file system of a data folder has run out of, "space" or "inodes", or else "". A broker
// may then wait in a write, and cannot tell its clients why.
func Exhausted(dir string) string {
	if !disk.IsDataFolder(dir) {
		return ""
	}
	free, err := freeSpace(dir)
	switch {
	case err == nil && free < defaultReserve/32:
		return "space"
	case outOfInodes(dir):
		return "inodes"
	}
	return ""
}
