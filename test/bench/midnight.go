package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	// The goals are for midnightJobs jobs. They are compared with a tenth as many.
	midnightJobs = 50_000
	// midnightOverBare and midnightOverTenth limit the time until the last run, as a multiple of the bare client's
	// and of that for a tenth of the jobs.
	midnightOverBare, midnightOverTenth = 1.5, 12
	// midnightUnrelated is the goal for the lateness of another job in seconds, and midnightPeak for the memory in MB.
	midnightUnrelated, midnightPeak = 1, 500
	// midnightLimit is the time after which missing runs count as lost.
	midnightLimit = 10 * time.Minute
	// callSlots is the default of --call-slots.
	callSlots = 2000
)

// A midnight is one kind of burst.
type midnight struct {
	action  burstAction
	workers int
	onKafka bool
}

func (b *bench) midnightInUp(ctx context.Context) error { return b.midnights(ctx, midnight{}) }

func (b *bench) midnightOnKafka(ctx context.Context) error {
	return b.midnights(ctx, midnight{onKafka: true})
}

// midnights measures each action with one worker and with three, unless -midnight names some.
func (b *bench) midnights(ctx context.Context, m midnight) error {
	for _, m.action = range burstActions() {
		for _, m.workers = range []int{1, 3} {
			name := m.action.name + "-" + strconv.Itoa(m.workers)
			if b.midnight != "" && !slices.Contains(strings.Split(b.midnight, ","), name) {
				continue
			}
			err := b.midnightSizes(ctx, m, name)
			if err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
		}
	}
	return nil
}

func (b *bench) midnightSizes(ctx context.Context, m midnight, name string) error {
	most := midnightJobs
	if b.short {
		most /= 10
	}
	var last []float64
	for _, n := range []int{most / 10, most} {
		metrics := []metric{{name: "last s"}, {name: "bare s"}, {name: "last / bare"}, {name: "unrelated late s"}, {name: "peak MB"}, {name: "CPU s"}}
		if n == midnightJobs {
			metrics[2].limit, metrics[3].limit, metrics[4].limit = midnightOverBare, midnightUnrelated, midnightPeak
		}
		b.printf("%s, %d jobs\n", name, n)
		medians, err := b.compare(metrics, func(bin string) ([]float64, error) { return b.midnightRound(ctx, bin, m, n) })
		if err != nil {
			return err
		}
		last = append(last, medians[0])
	}
	b.printVerdict("ten times the jobs, last / last", last[1]/last[0], midnightOverTenth)
	return nil
}

// midnightRound returns the columns of midnightSizes. The memory is that of the largest process, and the
// processor time that of all, without their commands.
func (b *bench) midnightRound(ctx context.Context, bin string, m midnight, n int) ([]float64, error) {
	in, processes, err := b.startMidnight(ctx, bin, m)
	if err != nil {
		return nil, err
	}
	defer in.close()
	bare, err := bareBurst(ctx, in, m, n)
	if err != nil {
		return nil, fmt.Errorf("the bare client: %w", err)
	}
	burst, err := m.action.open(ctx, in)
	if err != nil {
		return nil, err
	}
	defer burst.close()
	unrelated, err := m.action.openUnrelated(ctx, in)
	if err != nil {
		return nil, err
	}
	defer unrelated.close()

	// This leaves enough time to read all definitions.
	due := time.Now().Add(10*time.Second + time.Duration(n)*time.Second/2500).Truncate(time.Second)
	err = in.apply(ctx, n+1, func(i int) job.Job {
		j := everySecond(i)
		j.Action = unrelated.action
		if i > 0 {
			j.Schedule, j.Action = due.UTC().Format("5 4 15 * * *"), burst.action
		}
		return j.WithDefaults()
	})
	if err := errors.Join(err, site.Wait(ctx, time.Until(due)-lead-time.Second)); err != nil {
		return nil, err
	}
	_, before := peakAndCPU(processes)
	last, err := burst.awaitLast(ctx, n)
	if err != nil {
		return nil, err
	}
	late, err := unrelated.worstLateness(ctx, due, last)
	peak, after := peakAndCPU(processes)
	took := last.Sub(due).Seconds()
	return []float64{took, bare.Seconds(), took / bare.Seconds(), late.Seconds(), float64(peak) / 1e6, (after - before).Seconds()}, err
}

func peakAndCPU(processes []*site.Process) (peak int64, cpu time.Duration) {
	for _, p := range processes {
		memory, _ := peakResident(p.Pid()) // if it has ended, runs are missing
		own, _ := cpuOf(p.Pid())
		peak, cpu = max(peak, memory), cpu+own
	}
	return peak, cpu
}

// startMidnight starts `belfry up` or a scheduler, and the workers that are still missing.
func (b *bench) startMidnight(ctx context.Context, bin string, m midnight) (*installation, []*site.Process, error) {
	policy := filepath.Join(b.dir, "midnight-policy.yaml")
	err := os.WriteFile(policy, []byte("addresses: [127.0.0.1]\ntopics: ['"+messageTopics+"*']\n"), 0o600)
	if err != nil {
		return nil, nil, err
	}
	slots := []string{"--slots", strconv.Itoa(instantSlots)}
	worker := append([]string{"worker", "--cluster", "cluster-a", "--policy", policy}, slots...)

	var in *installation
	var first *site.Process
	missing := m.workers
	if m.onKafka {
		in, err = b.onKafka(ctx)
		if err != nil {
			return nil, nil, err
		}
		first, err = in.startScheduler(ctx, bin, "--lead", lead.String())
	} else {
		in, first, err = b.up(ctx, bin, slots...)
		if err != nil {
			return nil, nil, err
		}
		sasl := in.kafka.SASL
		worker = append(worker, "--brokers", in.kafka.Brokers[0], "--sasl-mechanism", sasl.Mechanism, "--sasl-user", sasl.User, "--sasl-password-file", sasl.PasswordFile)
		missing--
	}
	processes := []*site.Process{first}
	for i := 1; i <= missing && err == nil; i++ {
		var p *site.Process
		p, _, err = in.startReady(ctx, "worker-"+strconv.Itoa(i), worker...)
		processes = append(processes, p)
	}
	if err != nil {
		in.close()
	}
	return in, processes, err
}

// bareBurst returns how long n actions take without Belfry, with as many at a time as the workers have slots.
func bareBurst(ctx context.Context, in *installation, m midnight, n int) (time.Duration, error) {
	to, err := m.action.open(ctx, in)
	if err != nil {
		return 0, err
	}
	defer to.close()
	var slots errgroup.Group
	slots.SetLimit(m.workers * cmp.Or(m.action.slots, callSlots))
	began := time.Now()
	for range n {
		slots.Go(func() error { return to.bare(ctx, began) })
	}
	err = slots.Wait()
	if err != nil {
		return 0, err
	}
	last, err := to.awaitLast(ctx, n)
	return last.Sub(began), err
}
