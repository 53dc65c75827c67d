package notify

import (
	"log/slog"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

func TestUndeliveredNoticeIsOnlyRepeatedToTargetsThatItsJobStillHas(t *testing.T) {
	t.Parallel()
	w, r := newWorld(t), newReceiver(t, status(200))
	notice := failing("n1")
	w.write(notice)
	for _, target := range notice.To {
		w.write(run.Notice{Type: run.NoticeGivenUp, ID: notice.ID, Job: notice.Job, At: notice.At, Target: target})
	}

	// The job no longer notifies pager, and the server no longer knows hook.
	settings := localSettings(r.target(t, "chat", KindSlack), r.target(t, "pager", KindPagerDuty))
	m := Monitor{
		Service: New(Options{Name: "server-1", Settings: settings}),
		Topics:  &scan.Topics{Kafka: w.kafka, Names: w.names},
		Log:     slog.New(slog.DiscardHandler),
	}
	writer, err := w.kafka.NewWriter()
	require.NoError(t, err)
	t.Cleanup(writer.Close)
	m.Service.writer = writer
	m.rules.jobs = map[string]jobRule{notice.Job: ruleOf(&job.Job{Notify: []job.Notify{{To: []string{"chat", "hook"}}}})}
	require.NoError(t, m.catchUp(t.Context(), newIncidents(), &hostFacts{}, true))

	var repeatedTo []string
	require.NoError(t, fetch.ReadAll(t.Context(), w.kafka, w.names.Notices(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		n, err := topic.DecodeNotice(r.Value)
		if n.Repeats == notice.ID {
			repeatedTo = append(repeatedTo, n.To...)
		}
		return err
	}))
	require.Equal(t, []string{"chat"}, repeatedTo)
}
