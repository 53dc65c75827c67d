package main

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"io"
	"os"
	"os/exec"
	"time"

	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// A scheduler with goalJobs must be ready within goalSeconds and goalMB.
const goalJobs, goalSeconds, goalMB = 1_000_000, 15, 750

// startup measures the start of a scheduler with many jobs that already have a state.
func (b *bench) startup(ctx context.Context) error {
	in, err := b.onKafka(ctx)
	if err != nil {
		return err
	}
	defer in.close()
	if err := in.apply(ctx, b.jobs, nightly); err != nil {
		return err
	}
	// The first start writes the states. An older binary might not read those of a newer one.
	if _, err := in.restart(ctx, cmp.Or(b.baseline, b.current)); err != nil {
		return err
	}
	metrics := []metric{{name: "ready s"}, {name: "CPU s"}, {name: "peak MB"}}
	if b.jobs == goalJobs {
		metrics[0].limit, metrics[2].limit = goalSeconds, goalMB
	}
	_, err = b.compare(metrics, func(bin string) ([]float64, error) { return in.restart(ctx, bin) })
	return err
}

// restart starts and stops a scheduler. It returns the time and the processor time until the
// scheduler was ready, and its peak memory until 5 s later.
func (in *installation) restart(ctx context.Context, bin string) ([]float64, error) {
	began := time.Now()
	p, err := in.startScheduler(ctx, bin)
	if err != nil {
		return nil, err
	}
	took := time.Since(began)
	cpu, _ := cpuOf(p.Pid())
	if err := site.Wait(ctx, 5*time.Second); err != nil {
		return nil, err
	}
	peak, err := peakResident(p.Pid())
	return []float64{took.Seconds(), cpu.Seconds(), float64(peak) / 1e6}, errors.Join(err, p.Leave(time.Minute))
}

// firstOutput measures the time from the first `belfry up` in an empty folder until its first line.
func (b *bench) firstOutput(ctx context.Context) error {
	medians, err := b.compare([]metric{{name: "first line ms", limit: 1000}}, func(bin string) ([]float64, error) {
		took, err := b.firstLine(ctx, bin)
		return []float64{milliseconds(took)}, err
	})
	if err == nil {
		b.printf("figure: first output %.0f ms after the start in an empty folder (median of %d)\n", medians[0], b.rounds)
	}
	return err
}

func (b *bench) firstLine(ctx context.Context, bin string) (time.Duration, error) {
	dir, err1 := os.MkdirTemp(b.dir, "up-")
	listen, err2 := ports.Address()
	web, err3 := ports.Address()
	if err := errors.Join(err1, err2, err3); err != nil {
		return 0, err
	}
	cmd := exec.CommandContext(ctx, bin, "up", "--dir", dir, "--listen", listen, "--http", web)
	r, w := io.Pipe()
	cmd.Stdout, cmd.Stderr = w, w
	began := time.Now()
	if err := cmd.Start(); err != nil {
		return 0, err
	}
	defer func() {
		go func() { _, _ = io.Copy(io.Discard, r) }()
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	}()
	_, err := bufio.NewReader(r).ReadString('\n')
	return time.Since(began), err
}

func milliseconds(d time.Duration) float64 { return d.Seconds() * 1000 }
