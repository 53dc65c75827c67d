package conformance

import (
	"context"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

const jobsAcrossAStop = `
jobs:
  - {name: done, command: 'echo done >>$JOURNAL', on_lost: fail}
  - {name: failing, command: 'echo failing >>$JOURNAL; test -e $JOURNAL.fixed', notify: [{when: [failing, recovered], to: chat}]}
  - {name: retrying, command: 'echo retrying $BELFRY_ATTEMPT >>$JOURNAL; test $BELFRY_ATTEMPT = 2', retries: 1, retry_backoff: {initial: 12s, jitter: 0}}
  - {name: paused, schedule: '* * * * * *', seconds: true, command: 'true'}
  - {name: muted, command: 'true'}
  - {name: timed, timers: {}, command: 'echo timer $BELFRY_TIMER_KEY >>$JOURNAL'}
  - {name: first, schedule: '@at $SOON', command: 'echo first >>$JOURNAL'}
  - {name: second, command: 'echo second >>$JOURNAL', needs: [first]}
  - {name: third, command: 'true', needs: [done]}
  - {name: elsewhere, cluster: cluster-b, command: 'echo elsewhere >>$JOURNAL'}
`

// afterStop is what people see after Belfry has started again.
type afterStop struct {
	Commands, Notices []string
	Status            statusAnswer
	Output            map[string]string
}

// TestExpiredRecordsChangeNothingAfterACleanStop finds facts that still matter, but are only in topics that expire.
func TestExpiredRecordsChangeNothingAfterACleanStop(t *testing.T) {
	conform(t, func(w *world) {
		var kept, expired afterStop
		w.t.Run("both", func(t *testing.T) {
			for name, into := range map[string]*afterStop{"kept": &kept, "expired": &expired} {
				t.Run(name, func(t *testing.T) {
					t.Parallel()
					own := newWorld(t, w.brokers)
					t.Cleanup(func() { kafkatest.DeleteTopics(t, own.brokers, own.names.Prefix) })
					own.workAndStop()
					noticesBefore := len(own.notices())
					if name == "expired" {
						own.expireAll()
						noticesBefore = 0
					}
					*into = own.startAgain()
					into.Notices = into.Notices[noticesBefore:]
				})
			}
		})
		want := []string{"done", "elsewhere", "failing", "failing", "first", "retrying 1", "retrying 2", "second", "second", "timer fired", "timer later"}
		require.Equal(w.t, want, kept.Commands)
		require.Equal(w.t, []string{"recovered failing"}, kept.Notices)
		require.Equal(w.t, kept, expired)
	})
}

func (w *world) workAndStop() {
	scheduler, worker, drained := w.scheduler("s1"), w.worker("w1", "cluster-a"), w.worker("w2", "cluster-a")
	w.belfry("drain", "w2", "--wait")
	soon := time.Now().Add(5 * time.Second).UTC().Format(time.RFC3339)
	w.apply(strings.NewReplacer("$JOURNAL", w.journalPath(), "$SOON", soon).Replace(jobsAcrossAStop))
	w.belfry("pause", "paused", "--reason", "it deletes the wrong rows")
	w.belfry("mute", "muted", "--for", "1h")
	w.belfry("timer", "set", "timed", "fired", "--in", "1s")
	w.belfry("timer", "set", "timed", "pending", "--in", "1h")
	for _, name := range []string{"done", "failing", "elsewhere", "retrying"} {
		w.belfry("run", name)
	}
	w.await("the first runs", func() bool { return len(w.commands()) == 6 && len(w.notices()) == 1 })
	worker.leave()
	drained.leave()
	scheduler.leave()
}

func (w *world) startAgain() afterStop {
	w.scheduler("s1")
	w.worker("w1", "cluster-a")
	w.worker("w2", "cluster-a")
	w.worker("w3", "cluster-b")
	seen := afterStop{Output: map[string]string{"show failing": w.describe("failing")}}
	require.NoError(w.t, os.WriteFile(w.journalPath()+".fixed", nil, 0o600))
	w.belfry("timer", "set", "timed", "later", "--in", "1s")
	w.belfry("run", "failing", "--follow")
	w.belfry("run", "second", "--follow")
	w.belfry("run", "third", "--follow")
	w.await("all runs to end", func() bool {
		seen.Status = w.status()
		return len(w.commands()) >= 11 && seen.Status.Counts.Running+seen.Status.Counts.Late == 0
	})
	seen.Output["timers"] = withoutTimes(w.belfry("timer", "list", "timed"))
	for _, name := range []string{"done", "paused", "muted", "first"} {
		seen.Output["show "+name] = w.describe(name)
	}
	seen.Commands, seen.Notices = w.commands(), w.notices()
	return seen
}

// describe returns what "belfry show" says about a job before its definition. It leaves out the workers, which are
// still joining, and the details from the ledger and the audit log, which are meant to expire.
func (w *world) describe(name string) string {
	head, _, _ := strings.Cut(w.belfry("show", name), "Definition")
	head = regexp.MustCompile(`(Workers|Failed) .*| +"belfry logs .*\n`).ReplaceAllString(head, "$1")
	return withoutTimes(strings.ReplaceAll(head, w.dir, ""))
}

func withoutTimes(text string) string {
	return regexp.MustCompile(`\b[0-9a-f]{8}\b|[0-9.]+(ms|[hms])?`).ReplaceAllString(text, "")
}

// commands returns the lines that commands have written, sorted.
func (w *world) commands() []string {
	text, _ := os.ReadFile(w.journalPath())
	return slices.Sorted(slices.Values(strings.FieldsFunc(string(text), func(r rune) bool { return r == '\n' })))
}

func (w *world) notices() (all []string) {
	require.NoError(w.t, fetch.ReadAll(context.WithoutCancel(w.t.Context()), w.kafka, w.names.Notices(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		n, err := topic.DecodeNotice(r.Value)
		all = append(all, string(n.When)+" "+n.Job)
		return err
	}))
	return all
}

// expireAll deletes all records of the topics that have a retention.
func (w *world) expireAll() {
	admin := kadm.NewClient(w.cl)
	names := []string{w.names.Timers()}
	for _, s := range topic.Settings(w.names, []string{"cluster-a", "cluster-b"}, 1, 1) {
		if strings.Contains(s.Config[topic.CleanupPolicy], "delete") {
			names = append(names, s.Name)
		}
	}
	ends, err := admin.ListEndOffsets(w.t.Context(), names...)
	require.NoError(w.t, err)
	// A broker answers when all followers have deleted the records, for which a busy machine may need longer than the default.
	admin.SetTimeoutMillis(int32((2 * time.Minute).Milliseconds()))
	deleted, err := admin.DeleteRecords(w.t.Context(), ends.Offsets())
	require.NoError(w.t, err)
	require.NoError(w.t, deleted.Error())
}
