package observe

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/belfry-cron/belfry/test/harness/platform"
	"github.com/belfry-cron/belfry/test/harness/ports"
)

// ErrNotInstalled means that Prometheus or Alertmanager is missing.
var ErrNotInstalled = errors.New("not installed (Debian: apt-get install prometheus prometheus-alertmanager)")

// startLimit limits the start of each program.
const startLimit = time.Minute

// Key and KeyB are the routing keys of the stand-in's two services.
const (
	Key  = "belfry00000000000000000000000000"
	KeyB = "belfryclusterb000000000000000000"
)

// Options are the options of a Stack.
type Options struct {
	// Root is the project's folder. Dir is the folder for configuration, data
	// and logs.
	Root, Dir string
	// Config is the folder with prometheus.yml and its rules, if not deploy/prometheus.
	Config string
	// Prometheus and Alertmanager are the addresses on which they listen.
	Prometheus, Alertmanager string
	// PagerDuty is the address of a stand-in for PagerDuty.
	PagerDuty string
	// Targets contains the addresses to scrape, by job.
	Targets map[string][]string
	// Earlier contains samples from before the start, in the format OpenMetrics.
	Earlier string
	// NoAlertmanager starts only Prometheus.
	NoAlertmanager bool
}

// Stack is a running Prometheus with an Alertmanager.
type Stack struct {
	o    Options
	cmds map[string]*exec.Cmd // by the name of the program
}

// Start starts both programs and waits until they answer.
func Start(ctx context.Context, o Options) (*Stack, error) {
	s := &Stack{o: o, cmds: map[string]*exec.Cmd{}}
	if err := s.start(ctx); err != nil {
		s.Stop()
		return nil, err
	}
	return s, nil
}

func (s *Stack) start(ctx context.Context) error {
	targets := map[string][]string{"prometheus": {s.o.Prometheus}}
	if !s.o.NoAlertmanager {
		targets["alertmanager"] = []string{s.o.Alertmanager}
		if err := s.startAlertmanager(ctx); err != nil {
			return err
		}
	}
	maps.Copy(targets, s.o.Targets)
	dir := filepath.Join(s.o.Dir, "prometheus")
	config := cmp.Or(s.o.Config, filepath.Join(s.o.Root, "deploy/prometheus"))
	if err := os.CopyFS(dir, os.DirFS(config)); err != nil && !errors.Is(err, fs.ErrExist) {
		return err
	}
	if err := os.MkdirAll(filepath.Join(dir, "targets"), 0o755); err != nil {
		return err
	}
	for job, addrs := range targets {
		if err := s.Target(job, addrs); err != nil {
			return err
		}
	}
	if err := s.remember(ctx); err != nil {
		return err
	}
	if err := s.run(Prometheus, "--config.file="+filepath.Join(dir, "prometheus.yml"),
		"--storage.tsdb.path="+filepath.Join(s.o.Dir, "tsdb"), "--web.listen-address="+s.o.Prometheus,
		"--enable-feature=exemplar-storage"); err != nil {
		return err
	}
	return await(ctx, "http://"+s.o.Prometheus+"/-/ready")
}

// remember writes the earlier samples to Prometheus' data.
func (s *Stack) remember(ctx context.Context) error {
	if s.o.Earlier == "" {
		return nil
	}
	file := filepath.Join(s.o.Dir, "earlier.txt")
	if err := os.WriteFile(file, []byte(s.o.Earlier), 0o600); err != nil {
		return err
	}
	out, err := exec.CommandContext(ctx, "promtool", "tsdb", "create-blocks-from", "openmetrics", file, filepath.Join(s.o.Dir, "tsdb")).CombinedOutput()
	if err != nil {
		return fmt.Errorf("writing earlier samples: %w\n%s", err, out)
	}
	return nil
}

// Target changes the addresses to scrape for a job.
func (s *Stack) Target(job string, addrs []string) error {
	text, err := json.Marshal([]map[string]any{{"targets": addrs}})
	if err != nil {
		return err
	}
	name := filepath.Join(s.o.Dir, "prometheus/targets", job+".yml") // JSON is YAML
	if err := os.WriteFile(name+".new", text, 0o644); err != nil {
		return err
	}
	return os.Rename(name+".new", name)
}

func (s *Stack) startAlertmanager(ctx context.Context) error {
	dir := filepath.Join(s.o.Dir, "alertmanager")
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return err
	}
	text, err := os.ReadFile(filepath.Join(s.o.Root, "deploy/alertmanager/alertmanager.yml"))
	if err != nil {
		return err
	}
	here := strings.NewReplacer(
		"/etc/alertmanager/", dir+"/",
		"https://events.pagerduty.com/v2/enqueue", "http://"+s.o.PagerDuty+"/v2/enqueue",
		"http://127.0.0.1:9199/watchdog", "http://"+s.o.PagerDuty+"/watchdog",
	).Replace(string(text))
	for name, content := range map[string]string{
		"alertmanager.yml": here, "pagerduty.key": Key, "pagerduty-cluster-b.key": KeyB,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(content), 0o600); err != nil {
			return err
		}
	}
	if err := s.run(Alertmanager, "--config.file="+filepath.Join(dir, "alertmanager.yml"),
		"--storage.path="+filepath.Join(dir, "data"), "--web.listen-address="+s.o.Alertmanager,
		"--cluster.listen-address="); err != nil {
		return err
	}
	return await(ctx, "http://"+s.o.Alertmanager+"/-/ready")
}

// run starts a program that writes to a log with its name. The kernel ends it
// together with this program.
func (s *Stack) run(program string, args ...string) error {
	path, err := exec.LookPath(program)
	if err != nil {
		return fmt.Errorf("%s is %w", program, ErrNotInstalled)
	}
	log, err := os.OpenFile(filepath.Join(s.o.Dir, program+".log"), os.O_CREATE|os.O_WRONLY|os.O_APPEND, 0o644)
	if err != nil {
		return err
	}
	defer func() { _ = log.Close() }() // the process has its own descriptor
	cmd := exec.Command(path, args...)
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = platform.DieWithParent(&syscall.SysProcAttr{Setpgid: true})
	started := make(chan error)
	// The kernel ends a process when the thread that started it ends, so keep
	// this thread.
	go func() {
		runtime.LockOSThread()
		started <- cmd.Start()
		_ = cmd.Wait() // the log shows how it ended
	}()
	if err := <-started; err != nil {
		return fmt.Errorf("starting %s: %w", program, err)
	}
	s.cmds[program] = cmd
	return nil
}

// The programs of a stack.
const (
	Prometheus   = "prometheus"
	Alertmanager = "prometheus-alertmanager"
)

// Pid is the process ID of a program.
func (s *Stack) Pid(program string) int { return s.cmds[program].Process.Pid }

// Kill ends a program with SIGKILL.
func (s *Stack) Kill(program string) error { return s.cmds[program].Process.Kill() }

// Resume starts a program again on its data and returns once it answers.
func (s *Stack) Resume(ctx context.Context, program string) error {
	if err := s.run(program, s.cmds[program].Args[1:]...); err != nil {
		return err
	}
	return await(ctx, "http://"+map[string]string{Prometheus: s.o.Prometheus, Alertmanager: s.o.Alertmanager}[program]+"/-/ready")
}

// Stop ends both programs.
func (s *Stack) Stop() {
	for _, cmd := range s.cmds {
		_ = cmd.Process.Kill() // an error means that it has ended
	}
}

// Sample is a series with its current value, or with its curve if the query has a
// range.
type Sample struct {
	Labels map[string]string
	Value  string
	Curve  []Point
}

// Point is a value at a time, in seconds since 1970.
type Point struct{ At, Value float64 }

// Query evaluates an expression now.
func (s *Stack) Query(ctx context.Context, expr string) ([]Sample, error) {
	var answer struct {
		Status, Error string
		Data          struct {
			Result []struct {
				Metric map[string]string `json:"metric"`
				Value  [2]any            `json:"value"`
				Values [][2]any          `json:"values"`
			} `json:"result"`
		}
	}
	link := "http://" + s.o.Prometheus + "/api/v1/query?query=" + url.QueryEscape(expr)
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
	if err != nil {
		return nil, err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return nil, err
	}
	defer func() { _ = response.Body.Close() }()
	if err := json.UnmarshalRead(response.Body, &answer, json.MatchCaseInsensitiveNames(true)); err != nil {
		return nil, err
	}
	if answer.Status != "success" {
		return nil, fmt.Errorf("%s: %s", expr, answer.Error)
	}
	var all []Sample
	for _, r := range answer.Data.Result {
		sample := Sample{Labels: r.Metric, Value: fmt.Sprint(r.Value[1])}
		for _, v := range r.Values {
			at, ok := v[0].(float64)
			value, err := strconv.ParseFloat(fmt.Sprint(v[1]), 64)
			if !ok || err != nil {
				return nil, fmt.Errorf("%s: %v is no point", expr, v)
			}
			sample.Curve = append(sample.Curve, Point{at, value})
		}
		all = append(all, sample)
	}
	return all, nil
}

// Free reserves n addresses for the programs of a stack and for those that it watches.
func Free(n int) ([]string, error) {
	var all []string
	for range n {
		address, err := ports.Address()
		if err != nil {
			return nil, err
		}
		all = append(all, address)
	}
	return all, nil
}

func await(ctx context.Context, link string) error {
	ctx, cancel := context.WithTimeout(ctx, startLimit)
	defer cancel()
	for {
		request, err := http.NewRequestWithContext(ctx, http.MethodGet, link, nil)
		if err != nil {
			return err
		}
		response, err := new(http.Client).Do(request)
		if err == nil {
			_ = response.Body.Close()
			if response.StatusCode == http.StatusOK {
				return nil
			}
		}
		select {
		case <-ctx.Done():
			return fmt.Errorf("%s does not answer: %w", link, errors.Join(ctx.Err(), err))
		case <-time.After(100 * time.Millisecond):
		}
	}
}
