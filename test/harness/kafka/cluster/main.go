// Command cluster starts and stops a Kafka cluster with three brokers in the
// background, for experiments with Belfry:
//
//	go run ./test/harness/kafka/cluster up [--version 4.4.0|3.9.2] [--watched] [--dir FOLDER]
//	go run ./test/harness/kafka/cluster status|down [--dir FOLDER]
//	go run ./test/harness/kafka/cluster stop|kill|start [--dir FOLDER] 2|broker-2|zookeeper-2
//	go run ./test/harness/kafka/cluster jars [--version VERSION]
//
// The commands stop (SIGTERM) and kill (SIGKILL) end one node, and start runs it again
// on its data. The command jars fetches the jars of a version with Maven, if they are
// missing, and prints their folder.
package main

import (
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// stopLimit limits the time that brokers have to shut down.
const stopLimit = 20 * time.Second

func main() {
	if err := run(os.Args[1:]); err != nil {
		fmt.Fprintln(os.Stderr, "cluster:", err)
		os.Exit(1)
	}
}

func run(args []string) error {
	usage := errors.New("usage: cluster up|down|status|jars|stop|kill|start [--version 4.4.0|3.9.2] [--dir test/harness/kafka/target/cluster] [BROKER]")
	if len(args) == 0 {
		return usage
	}
	flags := flag.NewFlagSet("cluster", flag.ContinueOnError)
	version := flags.String("version", kafkatest.Latest, "Kafka version")
	watched := flags.Bool("watched", false, "show figures to Prometheus")
	dir := flags.String("dir", "test/harness/kafka/target/cluster", "folder for data, logs and the list of processes")
	if err := flags.Parse(args[1:]); err != nil {
		return err
	}
	switch args[0] {
	case "up":
		return up(*dir, *version, *watched)
	case "down":
		return down(*dir)
	case "status":
		return status(*dir)
	case "stop":
		return stopNode(*dir, flags.Args(), syscall.SIGTERM)
	case "kill":
		return stopNode(*dir, flags.Args(), syscall.SIGKILL)
	case "start":
		return startNode(*dir, flags.Args())
	case "jars":
		libs, err := kafkatest.Jars(context.Background(), *version)
		if err == nil {
			fmt.Println(libs)
		}
		return err
	}
	return usage
}

// record is the file that up writes for the other commands.
type record struct {
	Version string         `json:"version"`
	Brokers []string       `json:"brokers"`
	Pids    map[string]int `json:"pids"`

	// Commands contains the command line of each node.
	Commands map[string][]string `json:"commands,omitempty"`

	// Exporters and Keepers are the addresses of the metrics of brokers and
	// ZooKeepers.
	Exporters []string `json:"exporters,omitempty"`
	Keepers   []string `json:"keepers,omitempty"`
}

func path(dir string) string { return filepath.Join(dir, "cluster.json") }

func load(dir string) (record, error) {
	content, err := os.ReadFile(path(dir))
	if errors.Is(err, os.ErrNotExist) {
		return record{}, fmt.Errorf("no cluster was started in %s", dir)
	}
	if err != nil {
		return record{}, err
	}
	var r record
	if err := json.Unmarshal(content, &r); err != nil {
		return record{}, fmt.Errorf("reading %s: %w", path(dir), err)
	}
	if len(r.Pids) == 0 {
		return record{}, fmt.Errorf("no cluster runs in %s", dir)
	}
	return r, nil
}

func save(dir string, r record) error {
	content, err := json.MarshalIndent(r, "", "  ")
	if err != nil {
		return err
	}
	// `make observe` reads the file at any time.
	if err := os.WriteFile(path(dir)+".new", append(content, '\n'), 0o644); err != nil {
		return err
	}
	return os.Rename(path(dir)+".new", path(dir))
}

func up(dir, version string, watched bool) error {
	dir, err := filepath.Abs(dir)
	if err != nil {
		return err
	}
	if r, err := load(dir); err == nil {
		if len(alive(dir, r)) > 0 {
			return fmt.Errorf("a cluster is running in %s already; end it with: go run ./test/harness/kafka/cluster down", dir)
		}
	}
	// The data of an earlier cluster contains its ports, so delete it. Only
	// delete a folder that belongs to a cluster.
	if entries, err := os.ReadDir(dir); err == nil && len(entries) > 0 {
		if _, err := os.Stat(path(dir)); err != nil {
			return fmt.Errorf("%s is not empty and holds no cluster", dir)
		}
		if err := os.RemoveAll(dir); err != nil {
			return err
		}
	}
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	fmt.Printf("starting three brokers of Kafka %s in %s ...\n", version, dir)
	begin := time.Now()
	c, err := kafkatest.Start(ctx, kafkatest.Options{Version: version, Dir: dir, Watched: watched, Detach: true})
	if err != nil {
		return err
	}
	r := record{Version: version, Brokers: c.Brokers(), Pids: c.Pids(), Commands: map[string][]string{}}
	for name, pid := range r.Pids {
		r.Commands[name] = commandLine(pid)
	}
	r.Exporters, r.Keepers = c.Exporters()
	if err := save(dir, r); err != nil {
		c.Stop()
		return err
	}
	fmt.Printf("listening after %.1f s\n", time.Since(begin).Seconds())
	show(r)
	return nil
}

func show(r record) {
	fmt.Println("brokers:", strings.Join(r.Brokers, " "))
	fmt.Println("export BELFRY_BROKERS=" + strings.Join(r.Brokers, ","))
}

func status(dir string) error {
	r, err := load(dir)
	if err != nil {
		return err
	}
	running := alive(dir, r)
	for _, name := range slices.Sorted(maps.Keys(r.Pids)) {
		state := "ended"
		if _, ok := running[name]; ok {
			state = "running"
		}
		fmt.Printf("%-12s pid %-8d %s\n", name, r.Pids[name], state)
	}
	show(r)
	return nil
}

func down(dir string) error {
	r, err := load(dir)
	if err != nil {
		return err
	}
	if err := end(dir, r, syscall.SIGTERM); err != nil {
		return err
	}
	fmt.Println("stopped; data and logs stay in", dir)
	// An empty record marks the folder as that of a cluster.
	return os.WriteFile(path(dir), []byte("{}\n"), 0o644)
}

// end sends a signal to the processes of r, and SIGKILL after stopLimit. It returns when
// they have ended.
func end(dir string, r record, with syscall.Signal) (err error) {
	deadline := time.Now().Add(stopLimit)
	sent := map[string]bool{}
	for {
		running := alive(dir, r)
		if len(running) == 0 {
			return nil
		}
		brokers := false
		for name := range running {
			brokers = brokers || strings.HasPrefix(name, "broker")
		}
		for name, pid := range running {
			if brokers && !strings.HasPrefix(name, "broker") {
				continue // stop the brokers first, because they sign off from ZooKeeper
			}
			switch {
			case time.Now().After(deadline):
				err = syscall.Kill(-pid, syscall.SIGKILL)
			case !sent[name]:
				err = syscall.Kill(-pid, with)
				sent[name] = true
			}
			if err != nil && !errors.Is(err, syscall.ESRCH) {
				return fmt.Errorf("ending %s (pid %d): %w", name, pid, err)
			}
		}
		time.Sleep(100 * time.Millisecond)
	}
}

// alive returns the recorded processes that are still running. It checks that
// they are Java processes with a configuration file in dir, because IDs are
// reused.
func alive(dir string, r record) map[string]int {
	running := map[string]int{}
	abs, err := filepath.Abs(dir)
	if err != nil {
		return running
	}
	for name, pid := range r.Pids {
		if strings.Contains(strings.Join(commandLine(pid), " "), filepath.Join(abs, name)+"/") {
			running[name] = pid
		}
	}
	return running
}

// commandLine returns the arguments of a process, or nil if it has ended.
func commandLine(pid int) []string {
	line, err := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	if err != nil || len(line) == 0 {
		return nil
	}
	return strings.Split(strings.TrimSuffix(string(line), "\x00"), "\x00")
}
