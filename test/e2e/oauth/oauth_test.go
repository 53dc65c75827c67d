package oauth

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/kafkaauth"
	"github.com/belfry-cron/belfry/test/harness/site"
	"github.com/belfry-cron/belfry/test/sim/check"
)

const (
	lifetime = 8 * time.Second // of a token
	jobs     = 10              // each runs every second
	patience = 3 * time.Minute
)

// broker starts a Kafka that closes a connection when its token has expired.
func broker(t *testing.T, p *kafkaauth.Provider) *kafkatest.Cluster {
	const listener, classes = "listener.name.sasl_plaintext.oauthbearer.", "org.apache.kafka.common.security.oauthbearer."
	return kafkatest.Run(t, kafkatest.Options{
		Brokers: 1, Users: []string{"nobody"},
		Env: []string{"JAVA_TOOL_OPTIONS=-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls=" + p.KeysURL},
		Properties: []string{
			"sasl.enabled.mechanisms=PLAIN,OAUTHBEARER",
			"connections.max.reauth.ms=3600000",
			listener + "sasl.jaas.config=" + classes + `OAuthBearerLoginModule required unsecuredLoginStringClaim_sub="unused";`,
			listener + "sasl.server.callback.handler.class=" + classes + "OAuthBearerValidatorCallbackHandler",
			"sasl.oauthbearer.jwks.endpoint.url=" + p.KeysURL,
			"sasl.oauthbearer.expected.issuer=" + p.Issuer,
			"sasl.oauthbearer.expected.audience=" + kafkaauth.Audience,
			"sasl.oauthbearer.clock.skew.seconds=0",
		},
	})
}

// TestTokensExpireUnderLoad checks that no due time is lost or doubled while tokens expire,
// and while the provider is down for longer than a token lives.
func TestTokensExpireUnderLoad(t *testing.T) {
	if os.Getenv("BELFRY_TEST_OAUTH") == "" {
		t.Skip("SKIPPED: BELFRY_TEST_OAUTH=1 starts a Kafka with OAUTHBEARER")
	}
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	p := kafkaauth.NewProvider(t, kafkatest.Admin, lifetime)
	admin := kafka.Options{Brokers: broker(t, p).Brokers(), SASL: kafka.SASL{Mechanism: "PLAIN", User: kafkatest.Admin, Password: kafkatest.Admin}}
	in, err := site.NewInstallation(t.TempDir(), bin, admin, "belfry.")
	require.NoError(t, err)
	defer in.Stop()
	in.Env = append(in.Env, "TMPDIR="+in.Dir, "BELFRY_SASL_MECHANISM=OAUTHBEARER")
	refusesBadTokens(t, in, p)

	in.Env = append(in.Env, "BELFRY_OAUTH_TOKEN_URL="+p.TokenURL, "BELFRY_OAUTH_CLIENT_ID="+kafkaauth.ClientID,
		"BELFRY_OAUTH_CLIENT_SECRET="+kafkaauth.ClientSecret, "BELFRY_OAUTH_SCOPES="+kafkaauth.Scope, "BELFRY_OAUTH_AUDIENCE="+kafkaauth.Audience)
	require.NoError(t, in.StartMember("scheduler", "scheduler", "--lead", "5s"))
	require.NoError(t, in.StartMember("worker", "worker", "--cluster", in.Cluster))
	file := site.NewJobFile(in.Journal)
	for i := range jobs {
		file.Add(fmt.Sprint("job-", i), "* * * * * *", "", 0, "cluster: cluster-a, overlap: allow, catch_up: {policy: all, window: 1h}, on_lost: retry")
	}
	require.NoError(t, in.Apply(t.Context(), "jobs.yaml", file.String()))
	from := time.Now()
	go in.Follow(t.Context(), nil)
	runsFor := func(d time.Duration) {
		goal := in.Progress(from).Ended + jobs*int(d.Seconds())
		site.Await(t, patience, "runs", func() bool { return in.Progress(from).Ended >= goal })
	}
	logOf := func(member string) string {
		text, err := os.ReadFile(filepath.Join(in.Dir, member+".log"))
		require.NoError(t, err)
		return string(text)
	}

	runsFor(4 * lifetime)
	require.Greater(t, p.Issued.Load(), int64(8), "both members renewed their tokens")
	require.NotContains(t, logOf("scheduler")+logOf("worker"), "sasl", "no login has failed")
	t.Logf("%d runs with %d tokens", in.Progress(from).Ended, p.Issued.Load())

	p.Down.Store(true)
	site.Until(t, time.Now().Add(2*lifetime))
	p.Down.Store(false)
	until := time.Now().Add(lifetime)
	runsFor(3 * lifetime)
	require.NoError(t, in.Settle(t.Context(), until, patience))
	require.Contains(t, logOf("worker"), "oauth_token_url answers with status 503")

	// The keeper gets a token of its own for the last heartbeat.
	require.NoError(t, in.Apply(t.Context(), "jobs.yaml", "jobs: []"))
	require.NoError(t, in.Settle(t.Context(), time.Now().Add(time.Minute), patience))
	in.Members["worker"].Kill()
	site.Await(t, patience, "the last heartbeat", func() bool { return strings.Contains(logOf("worker"), "The schedulers were notified") })
	require.NoError(t, in.Leave([]string{"scheduler"}))
	require.NotRegexp(t, "huntertwo|eyJ", logOf("scheduler")+logOf("worker"))

	evidence, err := in.Evidence(t.Context(), from, until)
	require.NoError(t, err)
	report, err := check.Judge(evidence)
	require.NoError(t, err)
	require.Equal(t, check.Pass, report.Verdict, "%s", report)
	require.False(t, slices.ContainsFunc(site.Between(site.Starts(&evidence, nil), from, until), func(s site.Start) bool { return s.Never }))
	t.Logf("judged: %s", report)
}

// refusesBadTokens logs in with a token file.
func refusesBadTokens(t *testing.T, in *site.Installation, p *kafkaauth.Provider) {
	file := filepath.Join(in.Dir, "token")
	create := func(token string) error {
		require.NoError(t, os.WriteFile(file, []byte(token+"\n"), 0o600))
		_, err := in.Run(t.Context(), "topics", "create", "--oauth-token-file", file, "--request-timeout", "30s", "--shards", "2")
		return err
	}
	require.ErrorContains(t, create(p.Token(kafkaauth.Audience, -time.Minute)), "expired at")
	require.ErrorContains(t, create(p.Token("other", time.Hour)), "Kafka refuses the token")
	require.NoError(t, create(p.Token(kafkaauth.Audience, time.Hour)))
}
