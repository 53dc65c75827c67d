package main

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// The goals are for goalManyJobs jobs. A job file has at most that many.
	goalManyJobs = 50_000
	// maxInFiles is within the limit for job files. Further jobs are written to Kafka directly.
	maxInFiles = 200_000
	// The goals for the apply: the CPU time of all processes, and the lateness of a job that existed before, in seconds.
	goalApplyCPU, goalApplyLateness = 10, 1
	// settleTime is how long the schedulers get for writing the states of new jobs.
	settleTime = 15 * time.Second
)

const (
	tickFile     = `jobs: [{name: tick, cluster: cluster-a, schedule: "* * * * * *", seconds: true, command: [/bin/true]}]` + "\n"
	customerYAML = `  - name: customer-%[1]d
    cluster: cluster-a
    schedule: "H 6 29 2 *"
    labels: {team: team-%[2]d}
    http:
      url: https://shop.invalid/reports
      body: "%[1]d"
`
)

// manyJobsCommand is a command with its goals. The folder jobs has the applied files.
type manyJobsCommand struct {
	line      string
	viaServer bool
	seconds   float64
	megabytes int // 0 if there is no goal
}

func manyJobsCommands() []manyJobsCommand {
	return []manyJobsCommand{
		{"status", false, 1.5, 120},
		{"doctor", false, 1.5, 120},
		{"jobs", false, 2, 200},
		{"show customer-7", false, 0.2, 0},
		{"next customer-7", false, 0.2, 0},
		{"status", true, 0.3, 0},
		{"jobs", true, 2, 200},
		{"next customer-7", true, 0.2, 0},
		{"validate jobs", false, 2.5, 0},
		{"plan -f jobs", false, 4, 0},
	}
}

// watching is an installation whose scheduler applies a folder.
type watching struct {
	served
	processes []*site.Process
}

type startWatching func(ctx context.Context, bin, folder, web string) (*watching, error)

func (b *bench) manyJobsInUp(ctx context.Context) error {
	return b.manyJobsSizes(ctx, func(ctx context.Context, bin, folder, web string) (*watching, error) {
		in, up, err := b.up(ctx, bin, "--jobs", folder, "--http", web, unlimitedRate)
		if err != nil {
			return nil, err
		}
		in.Env = append(in.Env, "BELFRY_BROKERS="+in.kafka.Brokers[0])
		return &watching{served{installation: in, server: up}, []*site.Process{up}}, nil
	})
}

func (b *bench) manyJobsOnKafka(ctx context.Context) error {
	return b.manyJobsSizes(ctx, func(ctx context.Context, bin, folder, web string) (*watching, error) {
		in, err := b.onKafka(ctx)
		if err != nil {
			return nil, err
		}
		scheduler, errScheduler := in.startScheduler(ctx, bin, "--jobs", folder)
		worker, _, errWorker := in.startReady(ctx, "worker-1", "worker", "--cluster", "cluster-a")
		server, _, errServer := in.startReady(ctx, "server-1", "server", "--data", in.data(), "--http", web, unlimitedRate)
		if err := errors.Join(errScheduler, errWorker, errServer); err != nil {
			in.close()
			return nil, err
		}
		return &watching{served{installation: in, server: server}, []*site.Process{scheduler, worker, server}}, nil
	})
}

// manyJobsSizes measures each binary once for each size, because an apply takes long. Each command runs in all rounds.
func (b *bench) manyJobsSizes(ctx context.Context, start startWatching) error {
	sizes := []int{goalManyJobs / 10, goalManyJobs, 10 * goalManyJobs}
	switch {
	case b.manyJobs > 0:
		sizes = []int{b.manyJobs}
	case b.short:
		sizes = sizes[:1]
	}
	for _, n := range sizes {
		if b.baseline != "" {
			b.printf("\n%d jobs, baseline\n", n)
			if err := b.measureManyJobs(ctx, start, b.baseline, n); err != nil {
				return err
			}
		}
		b.printf("\n%d jobs, current\n", n)
		if err := b.measureManyJobs(ctx, start, b.current, n); err != nil {
			return err
		}
	}
	return nil
}

func (b *bench) measureManyJobs(ctx context.Context, start startWatching, bin string, n int) error {
	folder, errFolder := os.MkdirTemp(b.dir, "jobs-")
	web, errWeb := ports.Address()
	if err := errors.Join(errFolder, errWeb); err != nil {
		return err
	}
	if err := os.WriteFile(filepath.Join(folder, "tick.yaml"), []byte(tickFile), 0o600); err != nil {
		return err
	}
	w, err := start(ctx, bin, folder, web)
	if err != nil {
		return err
	}
	w.url = "http://" + web
	if _, err := w.loggedIn(ctx, nil); err != nil {
		return err
	}
	defer w.close()
	if err := b.applyManyJobs(ctx, w, folder, n); err != nil {
		return err
	}
	b.printf("%-26s %7s %7s %7s  goal for %d jobs\n", "", "s", "CPU s", "MB", goalManyJobs)
	for _, c := range manyJobsCommands() {
		if err := b.measureCommand(ctx, w, c, folder); err != nil {
			return err
		}
	}
	return b.bareRead(ctx, &w.served, w.names.Jobs(), w.names.State())
}

// applyManyJobs adds the files with n jobs to the folder, and prints what it takes until the server has them.
func (b *bench) applyManyJobs(ctx context.Context, w *watching, folder string, n int) error {
	if err := errors.Join(w.awaitJobs(ctx, 1), site.Wait(ctx, lead)); err != nil {
		return err
	}
	began := time.Now()
	_, before := peakAndCPU(w.processes)
	if err := writeCustomers(folder, min(n, maxInFiles)); err != nil {
		return err
	}
	if err := w.apply(ctx, max(n-maxInFiles, 0), func(i int) job.Job { return customer(maxInFiles + i) }); err != nil {
		return err
	}
	if err := w.awaitJobs(ctx, n+1); err != nil {
		return err
	}
	took := time.Since(began)
	if err := site.Wait(ctx, settleTime); err != nil {
		return err
	}
	peak, after := peakAndCPU(w.processes)
	ticks, err := direct.NewReader(w.topics()).Runs(ctx, runs.Filter{Job: "tick", Since: began})
	var latest time.Duration
	for i := range ticks.Runs {
		last, _ := ticks.Runs[i].Last()
		lateness, _ := ticks.Runs[i].LatenessOf(last)
		latest = max(latest, lateness)
	}
	b.printf("the apply takes %.1f s and %d MB\n", took.Seconds(), peak>>20)
	b.printVerdict("CPU s of the apply", (after - before).Seconds(), goalApplyCPU)
	b.printVerdict("s of lateness of another job", latest.Seconds(), goalApplyLateness)
	return err
}

func writeCustomers(folder string, n int) error {
	for first := 0; first < n; first += goalManyJobs {
		text := []byte("jobs:\n")
		for i := first; i < min(n, first+goalManyJobs); i++ {
			text = fmt.Appendf(text, customerYAML, i, i%97)
		}
		if err := os.WriteFile(filepath.Join(folder, fmt.Sprintf("customers-%d.yaml", first)), text, 0o600); err != nil {
			return err
		}
	}
	return nil
}

// awaitJobs waits until the server lists n jobs.
func (s *served) awaitJobs(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, readyLimit)
	defer cancel()
	for {
		r, err := http.NewRequestWithContext(ctx, http.MethodGet, s.url+"/api/v1/jobs?limit=1", nil)
		if err != nil {
			return err
		}
		r.Header.Set("Authorization", "Bearer "+s.token)
		response, err := new(http.Client).Do(r)
		if err != nil {
			return fmt.Errorf("waiting for %d jobs: %w", n, err)
		}
		var page struct {
			Total int `json:"total"`
		}
		err = errors.Join(json.UnmarshalRead(response.Body, &page), response.Body.Close())
		if err != nil || page.Total >= n {
			return err
		}
		if err := site.Wait(ctx, 2*time.Second); err != nil {
			return err
		}
	}
}

// measureCommand prints the medians of the rounds. The CPU time includes that of the server.
func (b *bench) measureCommand(ctx context.Context, w *watching, c manyJobsCommand, folder string) error {
	name, args := c.line, strings.Fields(c.line)
	if len(args) > 1 && args[len(args)-1] == "jobs" {
		args[len(args)-1] = folder
	}
	var env []string
	if c.viaServer {
		name, env = name+" --server", []string{"BELFRY_SERVER=" + w.url, "BELFRY_TOKEN=" + w.token}
	}
	var seconds, cpu, megabytes []float64
	for range b.rounds {
		before, _ := cpuOf(w.server.Pid())
		cost, err := w.command(ctx, w.Bin, args, env...)
		if err != nil {
			return err
		}
		after, _ := cpuOf(w.server.Pid())
		if c.viaServer {
			cost.cpu += after - before
		}
		if cost.result != 0 {
			b.printf("%s has ended with exit code %d\n", name, cost.result)
		}
		seconds, cpu, megabytes = append(seconds, cost.took.Seconds()), append(cpu, cost.cpu.Seconds()), append(megabytes, float64(cost.peak>>20))
	}
	goal := fmt.Sprintf("%g s", c.seconds)
	if c.megabytes > 0 {
		goal += fmt.Sprintf(", %d MB", c.megabytes)
	}
	b.printf("%-26s %7.2f %7.2f %7.0f  %s\n", name, site.Median(seconds), site.Median(cpu), site.Median(megabytes), goal)
	return nil
}
