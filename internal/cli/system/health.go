package system

import (
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// healthLimit limits how long a health check may take. A role answers at once
// even without Kafka, because it does not ask Kafka.
const healthLimit = 3 * time.Second

// HealthCmd is "belfry health".
type HealthCmd struct {
	cmdutil.OutputFlag
	MetricsAddr string `placeholder:"HOST:PORT" env:"BELFRY_METRICS_ADDR" help:"Address of the process to check: its --metrics-addr."`
	Live        bool   `help:"Only check whether the process is alive, whatever the state of Kafka."`
}

func (HealthCmd) Help() string {
	return "Requests /readyz from a Belfry process on this host, or /healthz with --live. It is meant for health checks of containers without a shell. " +
		"The exit code is 0 if the process is ready, 1 if it is not or does not answer, and 2 if there is no address.\n\n" +
		"Examples:\n\n    belfry health --metrics-addr 127.0.0.1:9393\n    BELFRY_METRICS_ADDR=:9393 belfry health --live -o json"
}

// Run asks the role, and prints the reasons if it is not ready.
func (c *HealthCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	host, port, err := net.SplitHostPort(c.MetricsAddr)
	if err != nil {
		return cmdutil.UsageError(fmt.Errorf("pass the metrics address of the Belfry process to check, as --metrics-addr HOST:PORT or BELFRY_METRICS_ADDR; found %q", c.MetricsAddr))
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "localhost" // the address of a role that listens on all interfaces
	}
	ctx, cancel := context.WithTimeout(ctx, healthLimit)
	defer cancel()
	a, err := fetchHealth(ctx, "http://"+net.JoinHostPort(host, port), c.Live)
	if errors.Is(err, errUnreachable) {
		err = fmt.Errorf("%w; check that it is running with this --metrics-addr", err)
	}
	if err != nil {
		return cmdutil.WithExitCode(cmdutil.ExitFailed, err)
	}
	if c.Output == "json" {
		if err := s.PrintJSON(a); err != nil {
			return err
		}
	} else {
		showHealth(s, a, c.Live)
	}
	if !a.Ready {
		return cmdutil.WithExitCode(cmdutil.ExitFailed, errors.New("not ready"))
	}
	return nil
}

var errUnreachable = errors.New("cannot reach the process")

// fetchHealth returns the answer of the role at a base URL. With live, the answer has no
// reasons.
func fetchHealth(ctx context.Context, base string, live bool) (readiness.Answer, error) {
	path := "/readyz"
	if live {
		path = "/healthz"
	}
	url := base + path
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return readiness.Answer{}, err
	}
	response, err := new(http.Client).Do(request)
	if err != nil {
		return readiness.Answer{}, fmt.Errorf("%w: %w", errUnreachable, err)
	}
	body, err := io.ReadAll(io.LimitReader(response.Body, 1<<20))
	if err := errors.Join(err, response.Body.Close()); err != nil {
		return readiness.Answer{}, fmt.Errorf("reading the response of %s: %w", url, err)
	}
	if live && response.StatusCode == http.StatusOK {
		return readiness.Answer{Ready: true}, nil
	}
	var a readiness.Answer
	if err := json.Unmarshal(body, &a); live || err != nil {
		return readiness.Answer{}, fmt.Errorf("%s answered %s, which is not a Belfry response. Is the address right?", url, response.Status)
	}
	return a, nil
}

func showHealth(s *cmdutil.Session, a readiness.Answer, live bool) {
	switch {
	case live:
		s.Printf("alive\n")
	case a.Ready:
		s.Printf("ready\n")
	}
	for _, r := range a.Reasons {
		s.Printf("%s  %s: %s\n", r.Code, render.OneLine(r.Of), render.OneLine(r.Detail))
	}
}
