package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// skewed is added to Go's package time in the belfry whose clock is wrong. The rest of
// it is built from the same sources.
const skewed = `package time

import "syscall"

var skew = func() int64 {
	text, _ := syscall.Getenv("BELFRY_TEST_SKEW")
	d, _ := ParseDuration(text)
	return int64(d / Second)
}()
`

// clock has a member leave and come back with a clock that is wrong by so much.
func clock(v *victim, settings []string) action {
	others := func(program string) func(context.Context) error {
		return func(ctx context.Context) error {
			if v.skew == nil {
				return fmt.Errorf("%s has no clock of its own: schedulers and workers have", v.Name)
			}
			if err := v.Terminate(); err != nil {
				return err
			}
			v.skew(program)
			return v.Start(ctx)
		}
	}
	program := filepath.Join(v.lab.dir, "skewed-"+v.Name)
	return action{
		Do: func(ctx context.Context) error {
			bin, err := v.lab.skewedBinary(ctx)
			if err != nil {
				return err
			}
			v.lab.arm.skews[v.Name] = duration(settings[0])
			script := fmt.Sprintf("#!/bin/sh\nBELFRY_TEST_SKEW=%s exec %s \"$@\"\n", settings[0], bin)
			return errors.Join(os.WriteFile(program, []byte(script), 0o700), others(program)(ctx))
		},
		Undo: others(""),
		Took: func(context.Context) bool {
			off, err := v.lab.clockOf(v.Name)
			return err == nil && off.Abs() > 2*time.Second
		},
	}
}

// unskew corrects the times that workers with a wrong clock have reported, so that the judge need
// not allow for them.
func (a *arm) unskew(events []run.Event) {
	lives := map[string][]int64{}
	for i := range events {
		ev := &events[i]
		if !slices.Contains(lives[ev.By], ev.Incarnation) {
			lives[ev.By] = append(lives[ev.By], ev.Incarnation)
		}
		by := a.skews[ev.By]
		if !strings.HasPrefix(ev.By, "worker") || slices.Index(lives[ev.By], ev.Incarnation) != 1 {
			continue
		}
		ev.At = ev.At.Add(-by)
		if o := ev.Outcome; o != nil && !o.StartedAt.IsZero() {
			o.StartedAt, o.EndedAt = o.StartedAt.Add(-by), o.EndedAt.Add(-by)
		}
	}
}

// skewedBinary builds the belfry with the wrong clock, which takes minutes the first
// time.
func (l *lab) skewedBinary(ctx context.Context) (string, error) {
	bin := filepath.Join(l.dir, "belfry-skewed")
	if _, err := os.Stat(bin); err == nil {
		return bin, nil
	}
	root, err := exec.CommandContext(ctx, "go", "env", "GOROOT").Output()
	if err != nil {
		return "", fmt.Errorf("looking for the source of Go: %w", err)
	}
	source := filepath.Join(strings.TrimSpace(string(root)), "src", "time")
	text, err := os.ReadFile(filepath.Join(source, "time.go"))
	if err != nil {
		return "", err
	}
	const read = "func Now() Time {\n\tsec, nsec, mono := runtimeNow()\n"
	if !strings.Contains(string(text), read) {
		return "", errors.New("time.Now of this Go is not as expected")
	}
	text = []byte(strings.Replace(string(text), read, read+"\tsec += skew\n", 1))
	now, more, overlay := filepath.Join(l.dir, "time.go"), filepath.Join(l.dir, "skew.go"), filepath.Join(l.dir, "overlay.json")
	list, err := json.Marshal(map[string]map[string]string{"Replace": {
		filepath.Join(source, "time.go"): now, filepath.Join(source, "skew.go"): more,
	}})
	if err != nil {
		return "", err
	}
	if err := errors.Join(os.WriteFile(now, text, 0o600), os.WriteFile(more, []byte(skewed), 0o600), os.WriteFile(overlay, list, 0o600)); err != nil {
		return "", err
	}
	out, err := exec.CommandContext(ctx, "go", "build", "-overlay", overlay, "-o", bin, "./cmd/belfry").CombinedOutput()
	if err != nil {
		return "", fmt.Errorf("building a belfry with a wrong clock: %w\n%s", err, out)
	}
	return bin, nil
}

// clockOf is how far the clock of a member is off, by the latest line of its log.
func (l *lab) clockOf(member string) (time.Duration, error) {
	file := filepath.Join(l.arm.Dir, member+".log")
	text, err := os.ReadFile(file)
	if err != nil {
		return 0, err
	}
	info, err := os.Stat(file)
	if err != nil {
		return 0, err
	}
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	var line struct {
		Time time.Time `json:"time"`
	}
	err = json.Unmarshal([]byte(lines[len(lines)-1]), &line)
	return line.Time.Sub(info.ModTime()), err
}

// brokerClocks returns the variables by which brokers add what a file says to their clocks.
func (l *lab) brokerClocks() ([]string, error) {
	found, err := filepath.Glob("/usr/lib/*/faketime/libfaketime.so.1")
	if err != nil || len(found) == 0 {
		return nil, errors.New("clocks of brokers need libfaketime (Debian: apt-get install libfaketime)")
	}
	return []string{
		"LD_PRELOAD=" + found[0], "FAKETIME_TIMESTAMP_FILE=" + l.offsetFile(), "FAKETIME_CACHE_DURATION=1",
		"FAKETIME_DONT_FAKE_MONOTONIC=1", "FAKETIME_FORCE_MONOTONIC_FIX=0", "NO_FAKE_STAT=1",
	}, l.offsetBrokers(0)
}

func (l *lab) offsetFile() string { return filepath.Join(l.dir, "clock-offset") }

func (l *lab) offsetBrokers(by time.Duration) error {
	next := l.offsetFile() + ".new"
	return errors.Join(os.WriteFile(next, fmt.Appendf(nil, "%+.0f\n", by.Seconds()), 0o644), os.Rename(next, l.offsetFile()))
}

// setClocks has the clocks of all brokers jump. It took effect if the HTTP server of a broker's
// metrics tells a wrong time.
func setClocks(v *victim, settings []string) action {
	by := duration(settings[0])
	return action{
		Do:   func(context.Context) error { return v.lab.offsetBrokers(by) },
		Undo: func(context.Context) error { return v.lab.offsetBrokers(0) },
		Took: func(ctx context.Context) bool {
			exporters, _ := v.lab.kafka.Exporters()
			header, _, err := get(ctx, exporters[len(exporters)-1], "/-/healthy")
			if err != nil {
				return false
			}
			told, err := http.ParseTime(header.Get("Date"))
			return err == nil && time.Until(told).Abs() > by.Abs()/2
		},
	}
}
