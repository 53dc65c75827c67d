package main

import (
	"cmp"
	"context"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/http"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

//go:embed testdata/reads.txt
var readsFile string

// The goals of reads, and how many requests a server gets at once.
const (
	goalCommandMB, goalServerMB = 150, 512
	atOnce                      = 20
)

func (b *bench) readsInUp(ctx context.Context) error { return b.reads(ctx, b.upWithPast) }

func (b *bench) readsOnKafka(ctx context.Context) error { return b.reads(ctx, b.kafkaWithPast) }

// reads measures each line of readsFile once after each past. It does not use rounds, because a round has minutes.
func (b *bench) reads(ctx context.Context, start func(context.Context, *past) (*served, error)) error {
	for _, runs := range b.runs {
		for _, p := range pastsOf(runs) {
			if b.past != "" && b.past != p.name {
				continue
			}
			b.printf("\n%d runs of %d jobs in a %s\n", runs, p.jobs(), p.name)
			s, err := start(ctx, &p)
			if err != nil {
				return err
			}
			err = errors.Join(b.bareRead(ctx, s, s.names.Events()), b.eachRead(ctx, s), b.readsAtOnce(ctx, s))
			s.close()
			if err != nil {
				return err
			}
		}
	}
	return nil
}

// readLines returns the lines of readsFile of some kinds, with the values of the installation.
func (s *served) readLines(kinds ...string) (lines [][]string) {
	name, id, now := s.past.job(1).Name, string(s.past.oldRun()), time.Now().UTC()
	values := strings.NewReplacer(
		"{job}/timers", timerJob+"/timers", "/timers/{name...}", "/timers/"+timerJob, "/hosts/{name...}", "/hosts/up-cluster-a",
		"{timers}", timerJob, "{key}", "order-0000001",
		"{job}", name, "{name...}", name, "{run}", id, "{id}", id, "{prefix}", id[:8], "{chain}", id[:8], "{$}", "",
		"{yesterday}", now.Add(-24*time.Hour).Format(time.RFC3339), "{now}", now.Format(time.RFC3339),
	)
	for line := range strings.Lines(readsFile) {
		if words := strings.Fields(values.Replace(line)); len(words) > 0 && slices.Contains(kinds, words[0]) {
			lines = append(lines, words)
		}
	}
	return lines
}

// readCost is what one command or request has taken. result is its exit code or its status.
type readCost struct {
	took, cpu    time.Duration
	peak, server int64
	result       int
}

func (b *bench) eachRead(ctx context.Context, s *served) error {
	b.printf("%-8s %6s %7s %7s %7s %9s\n", "", "result", "s", "CPU s", "MB", "server MB")
	var largest int64
	for _, words := range s.readLines("both", "direct", "GET") {
		for _, way := range b.waysOf(words[0]) {
			cost, err := s.withServerPeak(func() (readCost, error) { return b.read(ctx, s, way, words[1:]) })
			if err != nil {
				return fmt.Errorf("%s %s: %w", way, words[1:], err)
			}
			b.printf("%-8s %6d %7.2f %7.2f %7d %9d  %s\n", way, cost.result, cost.took.Seconds(), cost.cpu.Seconds(), cost.peak>>20, cost.server>>20, strings.Join(words[1:], " "))
			if way != "baseline" {
				largest = max(largest, cost.peak)
			}
		}
	}
	b.printVerdict("MB of a command", float64(largest>>20), goalCommandMB)
	return nil
}

// waysOf returns the ways in which a line of that kind is measured.
func (b *bench) waysOf(kind string) []string {
	ways := map[string][]string{"both": {"direct", "server"}, "direct": {"direct"}, "GET": {"GET"}}[kind]
	if b.baseline != "" && kind != "GET" {
		ways = append(ways, "baseline")
	}
	return ways
}

func (b *bench) read(ctx context.Context, s *served, way string, args []string) (readCost, error) {
	switch way {
	case "GET":
		return s.get(ctx, args[0])
	case "server":
		return s.command(ctx, b.current, args, "BELFRY_SERVER="+s.url, "BELFRY_TOKEN="+s.token)
	case "baseline":
		return s.command(ctx, b.baseline, args)
	}
	return s.command(ctx, b.current, args)
}

// withServerPeak adds the largest resident set that the server has during a measurement.
func (s *served) withServerPeak(measure func() (readCost, error)) (readCost, error) {
	if err := os.WriteFile(fmt.Sprintf("/proc/%d/clear_refs", s.server.Pid()), []byte("5"), 0); err != nil { // resets the peak
		return readCost{}, err
	}
	cost, err := measure()
	if err == nil {
		cost.server, err = peakResident(s.server.Pid())
	}
	return cost, err
}

// command runs belfry. It samples the memory, because the peak that wait(2) reports includes this process's.
func (s *served) command(ctx context.Context, bin string, args []string, env ...string) (cost readCost, err error) {
	cmd := exec.CommandContext(ctx, bin, args...)
	cmd.Env, cmd.Dir = slices.Concat(s.Env, env), s.Dir
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return cost, err
	}
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		_ = cmd.Wait() // the table shows the exit code
	}()
	for {
		select {
		case <-ended:
			state := cmd.ProcessState
			cost.took, cost.cpu, cost.result = time.Since(began), state.UserTime()+state.SystemTime(), state.ExitCode()
			return cost, ctx.Err()
		case <-time.After(5 * time.Millisecond):
			peak, _ := peakResident(cmd.Process.Pid) // zero once it has ended
			cost.peak = max(cost.peak, peak)
		}
	}
}

// get requests a route or a page. The processor time is the server's.
func (s *served) get(ctx context.Context, path string) (readCost, error) {
	r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url+path, nil)
	if err != nil {
		return readCost{}, err
	}
	r.Header.Set("Authorization", "Bearer "+s.token)
	before, _ := cpuOf(s.server.Pid())
	began := time.Now()
	response, err := new(http.Client).Do(r)
	if err != nil {
		return readCost{}, err
	}
	_, err = io.Copy(io.Discard, response.Body)
	took := time.Since(began)
	after, _ := cpuOf(s.server.Pid())
	return readCost{took: took, cpu: after - before, result: response.StatusCode}, errors.Join(err, response.Body.Close())
}

// readsAtOnce sends the most expensive requests together, and looks at the runs that were due meanwhile.
func (b *bench) readsAtOnce(ctx context.Context, s *served) error {
	lines, began := s.readLines("together"), time.Now()
	costs, errs := make([]readCost, atOnce), make([]error, atOnce)
	all, err := s.withServerPeak(func() (readCost, error) {
		var requests sync.WaitGroup
		for i := range atOnce {
			requests.Go(func() { costs[i], errs[i] = s.get(ctx, lines[i%len(lines)][1]) })
		}
		requests.Wait()
		return readCost{took: time.Since(began)}, cmp.Or(errs...)
	})
	if err != nil {
		return err
	}
	statuses := map[int]int{}
	for _, c := range costs {
		statuses[c.result]++
	}
	b.printf("%d requests at once: %.1f s, statuses %v\n", atOnce, all.took.Seconds(), statuses)
	b.printVerdict("MB of the server", float64(all.server>>20), goalServerMB)
	ticks, err := direct.NewReader(s.topics()).Runs(ctx, runs.Filter{Job: everySecond(0).Name, DueFrom: began, Since: began})
	var latest time.Duration
	for _, r := range ticks.Runs {
		last, _ := r.Last()
		late, _ := last.Lateness()
		latest = max(latest, late)
	}
	b.printVerdict(fmt.Sprintf("ms that the latest of %d runs was late", len(ticks.Runs)), milliseconds(latest), 1000)
	return err
}

// bareRead prints what a plain consumer takes to read topics to their ends.
func (b *bench) bareRead(ctx context.Context, s *served, topics ...string) error {
	for _, name := range topics {
		began := time.Now()
		before, _ := ownCPU()
		records, err := s.consume(ctx, name)
		if err != nil {
			return err
		}
		after, _ := ownCPU()
		b.printf("a bare consumer reads the %d records of %s in %.2f s, with %.2f s of CPU\n", records, name, time.Since(began).Seconds(), (after - before).Seconds())
	}
	return nil
}

func (in *installation) consume(ctx context.Context, name string) (records int, err error) {
	ends, err := fetch.EndOffsets(ctx, in.client, name)
	if err != nil {
		return 0, err
	}
	maps.DeleteFunc(ends, func(_ int32, end int64) bool { return end == 0 })
	cl, err := in.kafka.Client(kgo.ConsumeTopics(name), kgo.KeepControlRecords())
	if err != nil {
		return 0, err
	}
	defer cl.Close()
	for len(ends) > 0 {
		fetches := cl.PollFetches(ctx)
		if err := fetches.Err(); err != nil {
			return 0, err
		}
		for r := range fetches.RecordsAll() {
			records++
			if r.Offset+1 >= ends[r.Partition] {
				delete(ends, r.Partition)
			}
		}
	}
	return records, nil
}
