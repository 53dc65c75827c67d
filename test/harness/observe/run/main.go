// Command run starts Prometheus, Alertmanager and a stand-in for PagerDuty. It
// finds Belfry, `make cluster` and the verification producer even if they start later:
//
//	go run ./test/harness/observe/run [--up HOST:PORT] [--schedulers …] [--workers …]
package main

import (
	"context"
	"encoding/json/v2"
	"errors"
	"flag"
	"fmt"
	"maps"
	"net"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/harness/pagerduty"
)

const (
	// exporters is the file in which `make cluster` writes the addresses of the
	// brokers' metrics.
	exporters = "test/harness/kafka/target/cluster/cluster.json"
	// lookEvery is the time between two searches for new targets.
	lookEvery = 3 * time.Second
)

func main() {
	may := map[string]*string{
		"belfry-up":        flag.String("up", "127.0.0.1:9390", "where belfry up shows its metrics; several with commas"),
		"belfry-scheduler": flag.String("schedulers", "127.0.0.1:9391", "where schedulers do"),
		"belfry-worker":    flag.String("workers", "127.0.0.1:9392", "where workers do"),
		"belfry-server":    flag.String("servers", "127.0.0.1:9393", "where servers do"),
		"verify":           flag.String("verify", "127.0.0.1:9394", "where the verification producer does"),
		"node":             flag.String("nodes", "127.0.0.1:9100", "where node_exporter does"),
	}
	flag.Parse()
	w := watch{may: map[string][]string{}, found: map[string][]string{}}
	for job, list := range may {
		w.may[job] = strings.Split(*list, ",")
	}
	if err := run(&w); err != nil {
		fmt.Fprintln(os.Stderr, "observe:", err)
		os.Exit(1)
	}
}

func run(w *watch) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	l, err := new(net.ListenConfig).Listen(ctx, "tcp", "127.0.0.1:9199")
	if err != nil {
		return err
	}
	server := &http.Server{Handler: &pagerduty.Server{Keys: []string{observe.Key, observe.KeyB}}, ReadHeaderTimeout: 5 * time.Second}
	defer context.AfterFunc(ctx, func() { _ = server.Close() })()
	dir, err := os.MkdirTemp("", "belfry-observe-")
	if err != nil {
		return err
	}
	s, err := observe.Start(ctx, observe.Options{
		Root: ".", Dir: dir, Prometheus: "127.0.0.1:9090", Alertmanager: "127.0.0.1:9093", PagerDuty: l.Addr().String(),
	})
	if err != nil {
		return err
	}
	defer s.Stop()
	fmt.Printf("Prometheus    http://127.0.0.1:9090/alerts\nAlertmanager  http://127.0.0.1:9093\nPagerDuty     http://%s/incidents (a stand-in)\n", l.Addr())
	fmt.Printf("logs and data in %s; Ctrl-C ends all\n", dir)
	fmt.Println("The alert NoScheduler fires until a scheduler answers.")
	fmt.Println("Looking for `make cluster`, and for members with --metrics-addr at:")
	for _, job := range slices.Sorted(maps.Keys(w.may)) {
		fmt.Printf("  %-17s %s\n", job, strings.Join(w.may[job], " "))
	}
	go func() {
		if err := w.follow(ctx, s); err != nil {
			fmt.Fprintln(os.Stderr, "observe:", err)
			stop()
		}
	}()
	if err := server.Serve(l); !errors.Is(err, http.ErrServerClosed) {
		return err
	}
	return nil
}

// watch contains the targets of Prometheus by job: those that may exist and those
// that have answered. The latter stay, so that Prometheus sees when they stop.
type watch struct {
	may, found map[string][]string
}

// follow searches for new targets until ctx ends.
func (w *watch) follow(ctx context.Context, s *observe.Stack) error {
	for {
		if err := w.addKafka(); err != nil {
			return err
		}
		for job, addrs := range w.may {
			for _, addr := range addrs {
				if slices.Contains(w.found[job], addr) || !answers(ctx, addr) {
					continue
				}
				w.found[job] = append(w.found[job], addr)
				if err := s.Target(job, w.found[job]); err != nil {
					return err
				}
				fmt.Printf("watching %-17s %s\n", job, addr)
			}
		}
		select {
		case <-ctx.Done():
			return nil
		case <-time.After(lookEvery):
		}
	}
}

// answers reports whether an address serves metrics.
func answers(ctx context.Context, addr string) bool {
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+addr+"/metrics", nil)
	if err != nil {
		return false
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return false
	}
	return response.Body.Close() == nil && response.StatusCode == http.StatusOK
}

// addKafka adds the brokers of `make cluster` if they are running.
func (w *watch) addKafka() error {
	text, err := os.ReadFile(filepath.FromSlash(exporters))
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var cluster struct {
		Exporters []string `json:"exporters"`
		Keepers   []string `json:"keepers"`
	}
	if err := json.Unmarshal(text, &cluster); err != nil {
		return fmt.Errorf("reading %s: %w", exporters, err)
	}
	w.may["kafka"], w.may["zookeeper"] = cluster.Exporters, cluster.Keepers
	return nil
}
