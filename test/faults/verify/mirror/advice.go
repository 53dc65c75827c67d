package main

import (
	"cmp"
	"context"
	"encoding/json/v2"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/recovery"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// documentedSettings returns the manual's file for MirrorMaker, with the addresses of two Kafkas.
func documentedSettings(east, west *kafkatest.Cluster) ([]string, error) {
	page, err := os.ReadFile("docs/operating/recovery.md")
	if err != nil {
		return nil, fmt.Errorf("run this in the root of the tree: %w", err)
	}
	_, file, _ := strings.Cut(string(page), "```properties\n")
	file, _, _ = strings.Cut(file, "```")
	return strings.Split(strings.NewReplacer("east:9092", east.Brokers()[0], "west:9092", west.Brokers()[0]).Replace(file), "\n"), nil
}

// prepareDisaster pauses a job, and waits until the copy has that and the standby says that it is ready.
func (f *failover) prepareDisaster(ctx context.Context) error {
	if _, err := f.east.Run(ctx, "pause", "held"); err != nil {
		return err
	}
	return eventually(ctx, func() error {
		if err := f.expect(ctx, "belfry show held --prefix east."+prefix, "held: paused"); err != nil {
			return err
		}
		return f.expect(ctx, "belfry status", "This standby is ready")
	})
}

// shell runs a line as a user of the second Kafka would, and prints it with its output.
func (f *failover) shell(ctx context.Context, line string) (string, error) {
	cmd := exec.CommandContext(ctx, "sh", "-c", `belfry() { "$BINARY" "$@"; }; `+line)
	cmd.Env = []string{"BINARY=" + f.binary, "HOME=" + f.west.Dir, "BELFRY_BROKERS=" + f.west.Kafka.Brokers[0]}
	out, err := cmd.CombinedOutput()
	fmt.Printf("$ %s\n%.2000s\n", line, out)
	return string(out), err
}

func (f *failover) expect(ctx context.Context, line, want string) error {
	out, err := f.shell(ctx, line)
	if !strings.Contains(out, want) {
		return fmt.Errorf("%q does not say %q", line, want)
	}
	return err
}

// recoverAsAdvised runs the command that the standby's status prints.
func (f *failover) recoverAsAdvised(ctx context.Context) (command, report string, err error) {
	const screen = 24                          // lines
	status, _ := f.shell(ctx, "belfry status") // it fails once the copy is old
	command = regexp.MustCompile(`belfry recover --.*`).FindString(status)
	if command == "" {
		return "", "", errors.New("the status does not lead to recover")
	}
	report, err = f.shell(ctx, command)
	if strings.Count(report, "\n") > screen {
		err = errors.Join(err, errors.New("the report does not fit on a screen"))
	}
	return command, report, err
}

// followReport runs the commands that recover has printed. Everything must then have run, and only
// what has no success in the copy may have run twice.
func (f *failover) followReport(ctx context.Context, report string, until time.Time) error {
	for _, line := range regexp.MustCompile(`(?m)^  belfry .*`).FindAllString(report, -1) {
		if _, err := f.shell(ctx, line); err != nil {
			return err
		}
	}
	t, err := f.awaitAll(ctx, until, &recovery.Recovered{})
	if err != nil {
		return err
	}
	out, err := f.west.Run(ctx, "runs", "--prefix", "east."+prefix, "--state", "succeeded", "-n", "0", "-o", "json")
	var copied []struct {
		Job      string `json:"job"`
		Due      string `json:"due"`
		TimerKey string `json:"timer_key"`
	}
	if err = cmp.Or(err, json.Unmarshal([]byte(out), &copied)); err != nil {
		return err
	}
	for _, r := range copied {
		if what := r.Job + " " + cmp.Or(r.TimerKey, r.Due); slices.Contains(t.twice, what) {
			return fmt.Errorf("%s ran again, although the copy has its success", what)
		}
	}
	fmt.Printf("after the printed commands, all have run; %d ran twice, but none of the %d successes in the copy\n", len(t.twice), len(copied))
	return f.expect(ctx, "belfry show held", "held: paused")
}
