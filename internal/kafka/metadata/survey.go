package metadata

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/clock"
)

const (
	// askNextAfter is how long to wait for an answer before one more broker is asked. Otherwise a
	// frozen broker would delay every question by a request's timeout.
	askNextAfter = 50 * time.Millisecond
	// stragglerWait is how long to wait for answers that are welcome but not needed.
	stragglerWait = 300 * time.Millisecond
	// startingWait is how long to look for a broker that has metadata, with a pause of retryPause.
	startingWait, retryPause = 10 * time.Second, 100 * time.Millisecond

	// unknownBroker stands for the broker that the client has chosen.
	unknownBroker = -1
)

var errStarting = fmt.Errorf("the broker has no cluster metadata yet: %w", kerr.BrokerNotAvailable)

// survey puts one question to several brokers, and to each at most once.
type survey struct {
	cl *kgo.Client
	// names are the topics in question, or none for all.
	names []string
	// cancels end the requests. Those outlive the survey for a moment, because cancelling a request
	// closes its connection and thereby fails all others on it.
	cancels []context.CancelFunc
	results chan result
	closed  chan struct{}

	asked, pending map[int32]bool
	answers        map[int32]*kmsg.MetadataResponse
	// failure is the latest error of a broker.
	failure error
}

type result struct {
	broker int32
	answer *kmsg.MetadataResponse
	err    error
}

func newSurvey(cl *kgo.Client, names []string) *survey {
	return &survey{
		cl: cl, names: names, results: make(chan result), closed: make(chan struct{}),
		asked: map[int32]bool{}, pending: map[int32]bool{}, answers: map[int32]*kmsg.MetadataResponse{},
	}
}

func (s *survey) cancel() {
	for _, cancel := range s.cancels {
		cancel()
	}
}

func (s *survey) close() {
	close(s.closed)
	if len(s.pending) == 0 {
		s.cancel()
		return
	}
	time.AfterFunc(stragglerWait, s.cancel)
}

// begin asks two brokers. It is content with one answer if the second takes too long.
func (s *survey) begin(ctx context.Context) error {
	giveUp := time.Now().Add(startingWait)
	for {
		err := s.askFirst(ctx)
		if !errors.Is(err, errStarting) || time.Now().After(giveUp) {
			return err
		}
		if !clock.Sleep(ctx, retryPause) {
			return errors.Join(ctx.Err(), err)
		}
		maps.DeleteFunc(s.asked, func(broker int32, _ bool) bool { return !s.pending[broker] })
	}
}

func (s *survey) askFirst(ctx context.Context) error {
	noTopics := kmsg.NewPtrMetadataRequest()
	noTopics.Topics = []kmsg.MetadataRequestTopic{} // nil would mean all
	known, err := s.cl.RequestCachedMetadata(ctx, noTopics, 0)
	if err != nil {
		return err
	}
	s.ask(ctx, brokersOf(known), 2, 1)
	if len(s.answers) > 0 {
		return nil
	}

	// All known brokers may have been replaced, or a connection was closed while idle. The client
	// also tries its seeds, and repeats the request.
	answer, err := request(ctx, s.cl, s.names)
	if err != nil {
		return err
	}
	s.answers[unknownBroker] = answer
	return nil
}

// ask returns when wanted of the brokers have answered, or stragglerWait after needed have, or
// when the others have failed. Earlier answers count.
func (s *survey) ask(ctx context.Context, brokers []int32, wanted, needed int) {
	unasked := slices.DeleteFunc(slices.Clone(brokers), func(broker int32) bool { return s.asked[broker] })
	rand.Shuffle(len(unasked), func(i, j int) { unasked[i], unasked[j] = unasked[j], unasked[i] })
	askNext := time.NewTicker(askNextAfter)
	defer askNext.Stop()

	var stragglers <-chan time.Time
	for extra := 0; ; {
		answered, pending := s.count(brokers)
		if answered >= wanted {
			return
		}
		if answered >= needed && stragglers == nil {
			stragglers = time.After(stragglerWait)
		}
		for ; answered+pending < wanted+extra && len(unasked) > 0; pending++ {
			s.send(ctx, unasked[0])
			unasked = unasked[1:]
		}
		if pending == 0 {
			return
		}

		select {
		case r := <-s.results:
			s.receive(r)
		case <-askNext.C:
			extra++
		case <-stragglers:
			return
		case <-ctx.Done():
			s.failure = ctx.Err()
			return
		}
	}
}

func (s *survey) count(brokers []int32) (answered, pending int) {
	for _, broker := range brokers {
		switch {
		case s.answers[broker] != nil:
			answered++
		case s.pending[broker]:
			pending++
		}
	}
	return answered, pending
}

func (s *survey) send(ctx context.Context, broker int32) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	s.cancels = append(s.cancels, cancel)
	s.asked[broker], s.pending[broker] = true, true
	go func() {
		answer, err := request(ctx, s.cl.Broker(int(broker)), s.names)
		select {
		case s.results <- result{broker, answer, err}:
		case <-s.closed:
		}
	}()
}

func (s *survey) receive(r result) {
	delete(s.pending, r.broker)
	if r.err != nil {
		s.failure = r.err
		return
	}
	s.answers[r.broker] = r.answer
	delete(s.answers, unknownBroker) // it may be the same broker, which must not count twice
}

// brokers returns the brokers that any answer lists as live.
func (s *survey) brokers() []int32 {
	var all []int32
	for _, answer := range s.answers {
		all = append(all, brokersOf(answer)...)
	}
	slices.Sort(all)
	return slices.Compact(all)
}

func brokersOf(answer *kmsg.MetadataResponse) []int32 {
	ids := make([]int32, len(answer.Brokers))
	for i, b := range answer.Brokers {
		ids[i] = b.NodeID
	}
	return ids
}

// request asks one broker about topics (none: all). It creates no topic.
func request(ctx context.Context, broker kmsg.Requestor, names []string) (*kmsg.MetadataResponse, error) {
	req := kmsg.NewPtrMetadataRequest()
	for _, name := range names {
		req.Topics = append(req.Topics, kmsg.MetadataRequestTopic{Topic: &name})
	}
	answer, err := req.RequestWith(ctx, broker)
	switch {
	case err != nil:
		return nil, err
	case len(answer.Brokers) == 0:
		return nil, errStarting
	}
	return answer, kerr.ErrorForCode(answer.ErrorCode)
}

// Ping returns nil if a broker answers and knows a topic.
func Ping(ctx context.Context, broker *kgo.Broker, name string) error {
	answer, err := request(ctx, broker, []string{name})
	if err != nil || len(answer.Topics) == 0 {
		return err
	}
	return kerr.ErrorForCode(answer.Topics[0].ErrorCode)
}
