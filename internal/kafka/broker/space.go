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
//
// With dispensable topics there are two limits. Below reserve it refuses those, and below floor all others too.
// Space that it has set aside counts for the second limit.
type space struct {
	failure *diskFailure
	dir     string
	log     *slog.Logger
	reserve uint64
	aside   *setAside // nil without dispensable topics

	toppedUp time.Time // when free was last raised to the floor

	checked time.Time // when free was measured
	free    uint64
	since   uint64    // bytes accepted since then
	said    time.Time // when a refusal was last logged

	// grown gets a value for the cleaner each time that growth has reached growthStep.
	growth uint64
	grown  chan struct{}
	// refused is when records were last refused.
	refused time.Time

	// Other goroutines read since when all records are refused, and since when dispensable ones are.
	full, low failureTime
}

const (
	// spaceEvery and spaceBytes limit how old the measurement may be.
	spaceEvery = 100 * time.Millisecond
	spaceBytes = 1 << 20
	sayEvery   = time.Minute
	// topUpEvery is about how long an ordinary installation takes to write as much as the floor.
	topUpEvery = 5 * time.Minute
)

func newSpace(o *Options, failure *diskFailure) (*space, error) {
	s := &space{dir: o.Dir, reserve: o.Reserve, failure: failure, log: o.Log, grown: make(chan struct{}, 1)}
	if o.Dispensable != nil {
		s.aside = newSetAside(o.Dir)
	}
	if !s.hasRoom(0) {
		s.aside.close()
		return nil, fmt.Errorf("the disk of %s is full: %d MiB are free, but %d MiB are required", o.Dir, s.free>>20, s.floor()>>20)
	}
	return s, nil
}

// floor is the free space below which all records are refused.
func (s *space) floor() uint64 {
	if s.aside == nil {
		return s.reserve
	}
	return s.reserve / 16
}

// freeAtLeast returns the free bytes, after it has tried to bring them up to n. It releases no more of what is set
// aside than that, because the program that has filled the disk would take it. Any goroutine may call it.
func (s *space) freeAtLeast(n uint64) (uint64, error) {
	free, err := freeSpace(s.dir)
	if err == nil && free < n && s.aside.release(n-free) {
		return freeSpace(s.dir)
	}
	return free, err
}

// measure returns the free bytes. Now and then it raises them to the floor, for the files that the broker does not
// write itself. It does not do so each time, because a runaway log would then get all that is set aside within minutes.
func (s *space) measure(now time.Time) (uint64, error) {
	free, err := freeSpace(s.dir)
	if err != nil || free >= s.floor() || now.Sub(s.toppedUp) < topUpEvery {
		return free, err
	}
	s.toppedUp = now
	return s.freeAtLeast(s.floor())
}

// noteFree is called with each measurement. The shortage ends well above the reserve, so that it does not come and go.
func (s *space) noteFree(now time.Time) {
	switch {
	case s.aside == nil:
	case s.free < s.reserve:
		s.low.begin(now)
	case s.free >= s.reserve+s.reserve/2:
		s.low.end()
		s.toppedUp = time.Time{}
		s.aside.refill(s.free - s.reserve)
	}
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
		free, err := s.measure(now)
		if errors.Is(err, unix.ENOENT) { // writes to the open files would still succeed
			s.failure.set(fmt.Errorf("%s was deleted or moved. Put it back, or restore a backup", s.dir))
			return false
		}
		if err != nil {
			s.log.Error("cannot check the free space of the data folder", "folder", s.dir, "error", err)
			return true
		}
		s.free, s.since, s.checked = free, 0, now
		s.noteFree(now)
	}
	s.since += n
	if s.free+s.aside.left() >= s.floor()+s.since {
		s.full.end()
		return true
	}
	s.full.begin(now)
	if now.Sub(s.said) > sayEvery {
		s.said = now
		s.log.Error("the disk is full; no records are accepted until there is more space", "folder", s.dir,
			"free_bytes", s.free, "needed_bytes", s.floor())
	}
	return false
}

// isLow reports whether dispensable records are refused.
func (s *space) isLow() bool { return !s.hasRoom(0) || s.free < s.reserve }

// produce returns an error response if there is not enough space, or nil. isDispensable says that req has only such topics.
func (s *space) produce(req *kmsg.ProduceRequest, isDispensable bool) kmsg.Response {
	var n uint64
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			n += uint64(len(p.Records))
		}
	}
	s.noteGrowth(n)
	switch {
	case isDispensable && s.isLow():
	case s.hasRoom(n):
		return nil
	default:
		s.refused = time.Now()
	}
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

// write calls do. While that lacks space, it releases a little of what is set aside and calls it again. That does not
// help with a quota or without inodes. Any goroutine may call it.
func (s *space) write(do func() error) error {
	for {
		err := do()
		if !lacksSpace(err) {
			return err
		}
		free, unknown := freeSpace(s.dir)
		lacksBlocks := unknown == nil && free < s.reserve && !outOfInodes(s.dir)
		if !lacksBlocks {
			return err
		}
		released := s.aside.release(0)
		if !released {
			return err
		}
	}
}

// needsSpare reports whether a write has failed with err because root has filled the disk, so that only a spare file helps.
func (s *space) needsSpare(err error) bool {
	return errors.Is(err, unix.ENOSPC) && s.aside.usesSpares() && rootUsesReserve(s.dir, s.aside.rootReserve)
}

// confirmFull reports whether the disk is full, after a write has said so. Any goroutine may call it.
func (s *space) confirmFull() bool {
	free, err := freeSpace(s.dir)
	full := err == nil && free < s.floor() || outOfInodes(s.dir)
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
