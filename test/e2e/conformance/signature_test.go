package conformance

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"
	"uuid"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

const guarded = "cluster-a"

// read returns what decode makes of the records of a topic.
func read[T any](w *world, name string, decode func([]byte) (T, error)) []T {
	w.t.Helper()
	var all []T
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.kafka, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		value, err := decode(r.Value)
		all = append(all, value)
		return err
	}))
	return all
}

// TestForgedRunsAreNotExecuted writes runs of valid shape to a queue, as somebody
// could who may write to that topic. The worker trusts one key.
func TestForgedRunsAreNotExecuted(t *testing.T) {
	conform(t, func(w *world) {
		key := filepath.Join(w.dir, "deploy.key")
		w.belfry("key", "create", key)
		w.scheduler("s1")
		w.worker("w1", guarded, "--trusted-keys", key+".pub")
		good, bad := filepath.Join(w.dir, "good"), filepath.Join(w.dir, "bad")
		w.apply(fmt.Sprintf("clusters: [%s]\njobs:\n"+
			"  - {name: good, command: [touch, %q], labels: {team: a}}\n"+
			"  - {name: other, command: [touch, %q]}\n", guarded, good, bad), "--sign", key)
		w.belfry("run", "good", "--follow")
		require.FileExists(t, good)

		genuine := read(w, w.names.Runs(guarded), func(value []byte) (run.Run, error) { return topic.DecodeRun(value, guarded) })
		require.Len(t, genuine, 1)
		forged := forgeries(w, key, bad)
		for i, f := range forged {
			r := genuine[0]
			r.ID, r.Fence, r.StagedAt, r.NotBefore = run.ID(uuid.NewV4().String()), int64(i+1), time.Now(), time.Now()
			f.change(&r)
			value, err := topic.EncodeRun(r)
			require.NoError(t, err)
			record := &kgo.Record{Topic: w.names.Runs(guarded), Key: []byte(r.ID), Value: value}
			require.NoError(t, w.cl.ProduceSync(t.Context(), record).FirstErr())
		}
		var letters []run.DeadLetter
		w.await("a dead letter for each forgery", func() bool {
			letters = w.dead(guarded)
			return len(letters) >= len(forged)
		})
		reasons := map[int64]string{}
		for _, l := range letters {
			reasons[l.Run.Fence] = l.Reason
		}
		for i, f := range forged {
			require.Contains(t, reasons[int64(i+1)], "refused: "+f.why, f.name)
		}
		require.NoFileExists(t, bad)

		// An edit without a signature, and variables for one run, are refused too.
		require.Contains(t, w.fails("run", "good", "--follow", "--env", "A=b"), "refused by the worker: the job's signature is for another definition")
		w.apply(fmt.Sprintf("clusters: [%s]\njobs:\n  - {name: good, command: [touch, %q]}\n", guarded, bad))
		require.Contains(t, w.fails("run", "good", "--follow"), "refused by the worker: the job is not signed")
		require.NoFileExists(t, bad)
	})
}

// fails runs a command that must fail, and returns what it complains about.
func (w *world) fails(args ...string) string {
	w.t.Helper()
	ctx, cancel := context.WithTimeout(w.t.Context(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, w.bin, args...)
	cmd.Env = w.env()
	text, err := cmd.CombinedOutput()
	require.Error(w.t, err, "belfry %s\n%s", strings.Join(args, " "), text)
	return string(text)
}

type forgery struct {
	name, why string
	change    func(*run.Run)
}

func forgeries(w *world, keyFile, bad string) []forgery {
	text, err := os.ReadFile(keyFile)
	require.NoError(w.t, err)
	key, err := signature.Private(text)
	require.NoError(w.t, err)
	jobs := map[string]*job.Job{}
	for _, j := range read(w, w.names.Jobs(), topic.DecodeJob) {
		jobs[j.Job.Name] = &j.Job
	}
	ended := *jobs["good"]
	ended.Signature, err = signature.Sign(&ended, key, time.Now().Add(-time.Minute))
	require.NoError(w.t, err)
	const another = "the job's signature is for another definition"
	return []forgery{
		{"no signature", "the job is not signed", func(r *run.Run) { r.Signature, r.Command = "", []string{"touch", bad} }},
		{"another command", another, func(r *run.Run) { r.Command = []string{"touch", bad} }},
		{"the signature of another job", another, func(r *run.Run) {
			r.Command, r.Signature = []string{"touch", bad}, signature.ForRuns(jobs["other"])
		}},
		{"ended", "the job's signature expired on", func(r *run.Run) { r.Signature = signature.ForRuns(&ended) }},
		{"one byte of the signature", another, func(r *run.Run) {
			i := strings.LastIndexByte(r.Signature, '.') + 1
			r.Signature = r.Signature[:i] + swapped(r.Signature[i]) + r.Signature[i+1:]
		}},
		{"a variable", another, func(r *run.Run) { r.Env = map[string]string{"LD_PRELOAD": "/tmp/x.so"} }},
		{"input", another, func(r *run.Run) { r.Stdin = "x" }},
		{"a user", another, func(r *run.Run) { r.User = "root" }},
		{"a folder", another, func(r *run.Run) { r.WorkingDir = "/tmp" }},
		{"a secret", another, func(r *run.Run) { r.Secrets = map[string]string{"A": "db/password"} }},
		{"limits", another, func(r *run.Run) { r.Resources.Memory = job.GiB }},
		{"labels", another, func(r *run.Run) { r.Labels = nil }},
	}
}

func swapped(letter byte) string {
	if letter == 'A' {
		return "B"
	}
	return "A"
}
