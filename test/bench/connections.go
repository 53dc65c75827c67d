package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	goalConnections, goalFirstRun = 20, 60
	// connectionsSettle is how long clients may keep the connections that only their start needed.
	connectionsSettle = 65 * time.Second
	// quotaLimit is the time for the first run. One that has not started counts as started then.
	quotaLimit = 200 * time.Second
	// quotaWindow is for how long a broker remembers new connections.
	quotaWindow = 12 * time.Second
)

// startTrio starts a scheduler and two workers at once.
func (in *installation) startTrio(bin string) ([]*site.Process, error) {
	in.Bin = bin
	scheduler, err1 := in.Start("scheduler-1", "scheduler", "--clusters", "cluster-a")
	first, err2 := in.Start("worker-1", "worker", "--cluster", "cluster-a")
	second, err3 := in.Start("worker-2", "worker", "--cluster", "cluster-a")
	return []*site.Process{scheduler, first, second}, errors.Join(err1, err2, err3)
}

// firstRun starts the members with 16 jobs that print a line each second. It returns when the first
// command has run, or after limit.
func (in *installation) firstRun(ctx context.Context, bin string, limit time.Duration) ([]*site.Process, time.Duration, error) {
	mark := filepath.Join(in.Dir, "ran")
	err := in.apply(ctx, 16, func(i int) job.Job {
		j := everySecond(i)
		j.Command = []string{"/bin/sh", "-c", `echo ran; : >"$0"`, mark}
		return j
	})
	if err != nil {
		return nil, 0, err
	}
	began := time.Now()
	members, err := in.startTrio(bin)
	for ; err == nil && time.Since(began) < limit; err = site.Wait(ctx, 100*time.Millisecond) {
		if _, missing := os.Stat(mark); missing == nil {
			break
		}
	}
	return members, time.Since(began), err
}

// connections counts the connections of members that run jobs.
func (b *bench) connections(ctx context.Context) error {
	metrics := []metric{{name: "scheduler"}, {name: "worker, least"}, {name: "worker, most", limit: goalConnections}}
	_, err := b.compare(metrics, func(bin string) ([]float64, error) {
		in, err := b.onKafka(ctx)
		if err != nil {
			return nil, err
		}
		defer in.close()
		members, _, err := in.firstRun(ctx, bin, readyLimit)
		if err == nil {
			err = site.Wait(ctx, connectionsSettle)
		}
		var n [3]float64
		for i := 0; err == nil && i < len(n); i++ {
			n[i], err = tcpSockets(members[i].Pid())
		}
		return []float64{n[0], min(n[1], n[2]), max(n[1], n[2])}, err
	})
	return err
}

// tcpSockets counts the TCP sockets of a process.
func tcpSockets(pid int) (n float64, err error) {
	v4, err := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp", pid))
	v6, _ := os.ReadFile(fmt.Sprintf("/proc/%d/net/tcp6", pid)) // the kernel may have no IPv6
	const inode = 9
	tcp := map[string]bool{}
	for line := range strings.Lines(string(v4) + string(v6)) {
		tcp["socket:["+strings.Fields(line)[inode]+"]"] = true
	}
	files, _ := filepath.Glob(fmt.Sprintf("/proc/%d/fd/*", pid)) // the pattern is valid
	for _, file := range files {
		if target, _ := os.Readlink(file); tcp[target] {
			n++
		}
	}
	return n, err
}

// quota measures the time until the first run while each broker accepts four connections a second.
func (b *bench) quota(ctx context.Context) error {
	if os.Getenv("BELFRY_BROKERS") != "" {
		b.printf("skipped: it would change the settings of the brokers in BELFRY_BROKERS\n")
		return nil
	}
	_, err := b.compare([]metric{{name: "first run s", limit: goalFirstRun}, {name: "members ended"}}, func(bin string) ([]float64, error) {
		in, err := b.onKafka(ctx)
		if err != nil {
			return nil, err
		}
		defer in.close()
		if err := errors.Join(in.setQuota(ctx, "4"), site.Wait(ctx, quotaWindow)); err != nil {
			return nil, err
		}
		members, took, err := in.firstRun(ctx, bin, b.span(quotaLimit))
		if err != nil {
			return nil, err
		}
		ended := 0.0
		for _, p := range members {
			if !p.Alive() {
				ended++
			}
			p.Kill()
		}
		return []float64{took.Seconds(), ended}, in.setQuota(ctx, "2147483647") // Kafka's default
	})
	return err
}

// setQuota sets how many connections a second each broker accepts.
func (in *installation) setQuota(ctx context.Context, rate string) error {
	change := []kadm.AlterConfig{{Name: "listener.name.plaintext.max.connection.creation.rate", Value: &rate}}
	patient := in.kafka
	patient.ConnectTimeout, patient.RequestTimeout = 30*time.Second, 30*time.Second // the accept queues may be full
	cl, err := patient.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	answers, err := kadm.NewClient(cl).AlterBrokerConfigs(ctx, change)
	for _, a := range answers {
		err = errors.Join(err, a.Err)
	}
	return err
}
