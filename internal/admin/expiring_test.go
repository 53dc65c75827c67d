package admin_test

import (
	"crypto/ed25519"
	"net/http"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/signature"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestReadersAgreeOnWhatExpires(t *testing.T) {
	b, ctx := newBackends(t), access.With(t.Context(), ann())
	inDays := func(n int) time.Time { return b.now.AddDate(0, 0, n) }
	until := func(name, cluster string, days int) {
		j := hourly(name, cluster)
		j.OnlyOn = []job.Calendar{{Name: name + "-days", Days: inDays(days).Format(time.DateOnly)}}
		b.define(j)
	}
	until("over", "east", -2)
	until("soon", "west", 3)
	until("extended", "east", 3)
	until("extended", "east", 30)
	key, signed := ed25519.NewKeyFromSeed(make([]byte, ed25519.SeedSize)), hourly("signed", "east")
	var err error
	signed.Signature, err = signature.Sign(&signed, key, inDays(90))
	require.NoError(t, err)
	b.define(signed)
	value, err := topic.EncodeHeartbeat(member.Heartbeat{
		ID: "w1", Role: member.RoleWorker, Cluster: "east", Incarnation: 1, Seq: 1, At: b.now,
		Expiring: []expiry.End{{Kind: expiry.TrustedKey, Name: expiry.KeyID(key.Public().(ed25519.PublicKey)), At: inDays(5)}},
	})
	b.put(b.kafka.Topics.Names.Members(), "w1", value, err)
	token, _, err := access.NewToken(access.Token{V: 1, Name: "ci", Role: access.Viewer, MadeAt: inDays(-80), EndsAt: inDays(7)}, [access.TokenBytes]byte{})
	require.NoError(t, err)
	for name, record := range map[string]any{
		token.ID:                       token,
		access.UseKeyPrefix + token.ID: access.Use{V: 1, At: b.now},
		expiry.ReportKeyPrefix + "s1":  expiry.Report{Server: "s1", At: b.now, Ends: []expiry.End{{Kind: expiry.HTTPSCertificate, At: inDays(6)}}},
	} {
		b.put(b.kafka.Topics.Names.Access(), name, []byte(b.json(record)), nil)
	}
	delete(b.ends, b.kafka.Topics.Names.Access()) // the history does not read it

	subjects := func(e status.Expiring) (all []string) {
		for _, w := range e.Warnings {
			all = append(all, w.What)
		}
		return all
	}
	got := answer(b, func(r admin.Reader) (status.Expiring, error) {
		s, err := r.Status(ctx)
		require.Equal(t, 1, s.Counts.Ended)
		return s.Expiring, err
	})
	want := []string{`calendar "over-days"`, `calendar "soon-days"`, "trust of worker w1 in a signing key", "certificate in --http-cert of server s1", `token "ci"`}
	require.Equal(t, want, subjects(got))
	forMetric, err := b.history.Expiring(ctx)
	require.NoError(t, err)
	require.Equal(t, got, forMetric)
	statuses := answer(b, func(r admin.Reader) ([]jobs.JobStatus, error) {
		return r.Jobs(ctx, jobs.Filter{Names: []string{"over", "soon"}})
	})
	require.Equal(t, []string{"over-days", ""}, []string{statuses[0].CalendarEnded, statuses[1].CalendarEnded})
	_, page := b.send(http.MethodGet, "/", "")
	require.Contains(t, page, "This affects soon.")
	_, page = b.send(http.MethodGet, "/jobs/over", "")
	require.Contains(t, page, "will never run again")

	seenWith := func(scope access.Scope) []string {
		b.who.Store(&access.Principal{Name: "vic", Role: access.Viewer, Scope: scope})
		s, err := b.client.Reader().Status(t.Context())
		require.NoError(t, err)
		return subjects(s.Expiring)
	}
	require.Equal(t, want[:4], seenWith(access.Scope{}))
	require.Equal(t, want[1:2], seenWith(access.Scope{Clusters: []string{"west"}}))
}
