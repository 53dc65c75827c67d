package notify

import (
	"context"
	"errors"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
)

func TestPendingNoticeLosesDeletedOutput(t *testing.T) {
	m := (&mailServer{}).start(t)
	var deleted auditlog.Deletions
	var failure error
	o := newService(Options{
		Settings:  mailSettings(t, m.addr, m.ca, starttls+addresses, "127.0.0.1"),
		Deletions: func(context.Context, time.Time) (auditlog.Deletions, error) { return deleted, failure },
	}, fastTiming()).outbox["mail"]
	pending := []*item{{notice: printed("hunter2\n")}}
	send := func() string {
		require.NoError(t, o.send(t.Context(), pending))
		_, body := readMail(t, m.all()[len(m.all())-1].text)
		return body
	}

	failure = errors.New("Kafka is down")
	require.NotContains(t, send(), "hunter2")
	failure = nil
	require.Contains(t, send(), "hunter2")
	deleted = auditlog.Deletions{pending[0].notice.Run: {}}
	require.Equal(t, "reports/nightly: the run due at 2026-11-21 03:00:00 UTC printed output\n\n", send())
}
