package main

import (
	"context"
	"encoding/json"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/faults/testbed"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// doctorFinds is a probe of the method that runs `belfry doctor`. It is 1 if doctor
// finds a problem in the check that the following word begins, and makes all its
// other checks too. The attack lasts until doctor has ended, so the result does not depend on time.
const doctorFinds = "doctor"

func isDoctor(words []string) bool { return len(words) == 2 && words[0] == doctorFinds }

// doctor runs the probe in both arms, so that they bear the same load, and keeps
// the output beside the logs.
func (a *arm) doctor(ctx context.Context, step activity) expectation {
	x := expectation{What: step.Name, Tolerance: step.Tolerance.String(), From: testbed.Now(), Untimed: true, activity: step}
	out, failed := a.Run(ctx, "doctor", "-o", "json")
	if failed != nil && diagnosed(out, step.words()[1], a.Names.Events()) {
		x.Worst = 1
	}
	x.Until, x.Held = testbed.Now(), step.Tolerance.holds(x.Worst)
	if err := os.WriteFile(filepath.Join(a.Dir, "doctor.json"), []byte(out), 0o600); err != nil || a.attacked && !x.Held {
		site.Logf("  doctor: %v", errors.Join(err, failed))
	}
	return x
}

// diagnosed reports whether doctor's output has a problem in a check, and a finding for
// each kind of its other checks. On a busy machine, those may say that they got no answer.
func diagnosed(out, check, topic string) bool {
	var findings []topicadmin.Finding
	if json.Unmarshal([]byte(out), &findings) != nil {
		return false
	}
	for _, names := range [][]string{
		{"disks of the brokers"},
		{"replicas of " + topic, "replicas and settings of the topics", "topics"},
		{"queues"},
		{"schedulers and workers", "members and jobs"},
		{"crashes on this host"},
	} {
		if !slices.ContainsFunc(findings, func(f topicadmin.Finding) bool {
			return slices.ContainsFunc(names, func(name string) bool { return strings.HasPrefix(f.Check, name) })
		}) {
			return false
		}
	}
	return slices.ContainsFunc(findings, func(f topicadmin.Finding) bool { return strings.HasPrefix(f.Check, check) && f.Problem != "" })
}

// missedUntimed reports whether an expectation failed that a busy machine does not excuse.
func (f *figures) missedUntimed() bool {
	return slices.ContainsFunc(f.Expected, func(x expectation) bool { return x.Untimed && !x.Held })
}
