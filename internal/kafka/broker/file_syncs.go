package broker

import (
	"slices"
	"strconv"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/topic"
)

// timedSyncs is how many of the latest syncs say how fast the disk is.
const timedSyncs = 64

// fileSyncs is the way to sync a file that kfake writes.
type fileSyncs struct {
	failure *diskFailure

	mu   sync.Mutex
	busy map[string]chan struct{} // by path; closed when its sync has ended
	took []time.Duration          // newest last
}

// sync calls do, and stops the broker if the sync fails. A checkpoint and the syncer must not sync one file
// at the same time: only one of them would get the error, and the other would acknowledge what was lost.
func (s *fileSyncs) sync(path string, do func(path string) error) error {
	s.acquire(path)
	defer s.release(path, time.Now())
	if err := s.failure.err(); err != nil {
		return err
	}
	return s.failure.check(do(path))
}

func (s *fileSyncs) acquire(path string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for other := s.busy[path]; other != nil; other = s.busy[path] {
		s.mu.Unlock()
		<-other
		s.mu.Lock()
	}
	s.busy[path] = make(chan struct{})
}

func (s *fileSyncs) release(path string, began time.Time) {
	s.mu.Lock()
	defer s.mu.Unlock()
	close(s.busy[path])
	delete(s.busy, path)
	s.took = append(s.took, time.Since(began))
	s.took = s.took[max(0, len(s.took)-timedSyncs):]
}

// median returns how long a sync usually takes.
func (s *fileSyncs) median() time.Duration {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(s.took) == 0 {
		return 0
	}
	return slices.Sorted(slices.Values(s.took))[len(s.took)/2]
}

// describe answers a DescribeConfigs that asks only for topic.SyncTimeConfig. Otherwise it returns nil.
func (s *fileSyncs) describe(request kmsg.Request) kmsg.Response {
	req := request.(*kmsg.DescribeConfigsRequest)
	if len(req.Resources) != 1 || !slices.Equal(req.Resources[0].ConfigNames, []string{topic.SyncTimeConfig}) {
		return nil
	}
	millis := strconv.FormatInt(s.median().Milliseconds(), 10)
	resp := req.ResponseKind().(*kmsg.DescribeConfigsResponse)
	resp.Resources = []kmsg.DescribeConfigsResponseResource{{
		ResourceType: req.Resources[0].ResourceType, ResourceName: req.Resources[0].ResourceName,
		Configs: []kmsg.DescribeConfigsResponseResourceConfig{{Name: topic.SyncTimeConfig, Value: &millis, ReadOnly: true}},
	}}
	return resp
}
