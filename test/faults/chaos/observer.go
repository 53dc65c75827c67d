package main

import (
	"bytes"
	"context"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/test/faults/testbed"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/pagerduty"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// askLimit bounds what an observer waits for an answer, so that it sees each second.
const askLimit = 800 * time.Millisecond

// observe notes, once a second until ctx ends, all that can be seen while an arm
// lives. Runs are added at its end.
func (a *arm) observe(ctx context.Context) {
	tick := time.NewTicker(time.Second)
	defer tick.Stop()
	if a.verifier != nil {
		a.verifier.Since() // those of the warm-up
	}
	before, from := a.lab.readHost(), testbed.Now()
	alive := a.processes()
	for {
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
		s := second{At: from}
		from = testbed.Now()
		if a.verifier != nil {
			s.Messages = int(float64(a.verifier.Since()) / from.Sub(s.At).Seconds())
		}
		after := a.lab.readHost()
		after.since(before, &s)
		before = after
		a.ask(ctx, &s)
		if ctx.Err() != nil {
			return // nobody waited for the answers
		}
		a.lookAtDesk(&s)
		s.Computing = a.computing()
		s.Refused = a.queries("refused")
		s.Processes = a.processes()
		s.Shutdowns, alive = max(0, alive-s.Processes), s.Processes
		a.mu.Lock()
		a.seconds = append(a.seconds, s)
		a.mu.Unlock()
	}
}

// ask asks all parts at once.
func (a *arm) ask(ctx context.Context, s *second) {
	ctx, cancel := context.WithTimeout(ctx, askLimit)
	defer cancel()
	var all sync.WaitGroup
	defer all.Wait()
	if a.lab.kafka != nil {
		all.Go(func() { a.lookAtKafka(ctx, s) })
	}
	all.Go(func() { s.Unowned = a.unowned(ctx) })
	all.Go(func() { s.RoundTrip = a.lab.roundTrip(ctx) })
	all.Go(func() { s.LookUp = a.lab.lookUp(ctx) })
	all.Go(func() { s.Clock = a.clocksOff(ctx) })
	if a.e.tagged(server) {
		if _, _, err := get(ctx, a.ports[server], "/readyz"); err == nil {
			s.Servers = 1
		}
	}
}

func (a *arm) lookAtKafka(ctx context.Context, s *second) {
	begun := time.Now()
	err := s.lookAtKafka(ctx, a.lab.kafka.Overseer)
	s.Answer = time.Since(begun).Seconds()
	a.noteAnswer(s, err, ctx.Err() != nil)
}

// noteAnswer lets an answer stand for one more second if the next comes too late: a busy
// machine is no Kafka without leaders.
func (a *arm) noteAnswer(s *second, err error, late bool) {
	before := a.answered
	a.answered = nil
	switch {
	case late && before != nil:
		s.Partitions, s.Leaderless, s.Short, s.Controller = before.Partitions, before.Leaderless, before.Short, before.Controller
	case err != nil:
		s.Leaderless = a.partitions
	case !late:
		a.answered = s
	}
	a.partitions = max(a.partitions, s.Partitions)
}

func (s *second) lookAtKafka(ctx context.Context, overseer *kafkatest.Overseer) error {
	all, err := overseer.Partitions(ctx)
	s.Partitions = len(all)
	for _, p := range all {
		if p.Leader < 0 {
			s.Leaderless++
		}
		if len(p.ISR) < len(p.Replicas) {
			s.Short++
		}
	}
	if err == nil && overseer.Controller(ctx) > 0 {
		s.Controller = 1
	}
	return err
}

// unowned asks all schedulers at once how many shards they own, and how many there
// are. If none answers, nobody owns any.
func (a *arm) unowned(ctx context.Context) int {
	var mu sync.Mutex
	var all sync.WaitGroup
	owned, expected := 0, 0
	for _, name := range a.members() {
		if name != up && !strings.HasPrefix(name, "scheduler") {
			continue
		}
		all.Go(func() {
			o, e := shards(ctx, a.ports[name])
			mu.Lock()
			defer mu.Unlock()
			owned, expected = owned+o, max(expected, e)
		})
	}
	all.Wait()
	if expected == 0 {
		return a.shards
	}
	a.shards = expected
	return max(0, expected-owned)
}

// get asks a process by HTTP. All answers but 200 are errors.
func get(ctx context.Context, address, path string) (http.Header, []byte, error) {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+address+path, nil)
	if err != nil {
		return nil, nil, err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return nil, nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if response.StatusCode != http.StatusOK {
		return nil, nil, fmt.Errorf("%s answers %s", request.URL, response.Status)
	}
	text, err := io.ReadAll(response.Body)
	return response.Header, text, err
}

// shards reads a scheduler's metrics.
func shards(ctx context.Context, address string) (owned, expected int) {
	_, text, err := get(ctx, address, "/metrics")
	if err != nil {
		return 0, 0
	}
	gauge := func(name string) int {
		_, rest, _ := bytes.Cut(text, []byte("\n"+name+" "))
		line, _, _ := bytes.Cut(rest, []byte("\n"))
		v, _ := strconv.Atoi(string(line)) // 0 if it is not shown yet
		return v
	}
	return gauge("belfry_scheduler_shards"), gauge("belfry_scheduler_shards_expected")
}

// lookAtDesk notes who is called.
func (a *arm) lookAtDesk(s *second) {
	for _, i := range a.desk.Incidents() {
		if isPage(&i) {
			s.Woken++
		}
		if i.Status == pagerduty.Resolved {
			continue
		}
		if isPage(&i) {
			s.Pages = append(s.Pages, i.Latest.Payload.Class)
		} else {
			s.Tickets = append(s.Tickets, i.Latest.Payload.Class)
		}
	}
	heard := a.desk.Alive()
	if heard.IsZero() {
		heard = a.began
	}
	s.Silence = time.Since(heard).Seconds()
}

// isPage reports whether an incident wakes somebody. Tickets are warnings.
func isPage(i *pagerduty.Incident) bool { return i.Latest.Payload.Severity != "warning" }

// addRuns adds how late the runs were that were to start in each second.
func addRuns(seconds []second, starts []site.Start) {
	for i := range seconds {
		s := &seconds[i]
		until := endOf(seconds, i)
		s.addRuns(site.Between(starts, s.At, until))
		for _, one := range site.Between(starts, seconds[0].At, s.At) {
			if one.Never || one.At.Add(one.Late).After(until) {
				s.Backlog++
			}
		}
	}
}

// endOf returns when one of the seconds ended. On a busy machine, some of them last longer.
func endOf(seconds []second, i int) time.Time {
	if i+1 < len(seconds) {
		return seconds[i+1].At
	}
	return seconds[i].At.Add(time.Second)
}

func (s *second) addRuns(starts []site.Start) {
	for _, one := range starts {
		late := one.Late
		if one.Never {
			late = time.Hour
		}
		s.Due++
		if max(late, one.Early) <= time.Second {
			s.OnTime++
		}
		s.Early = max(s.Early, one.Early.Round(time.Millisecond).Seconds())
		s.Worst = max(s.Worst, late.Round(time.Millisecond).Seconds())
	}
}
