package kafka_test

import (
	"context"
	"encoding/pem"
	"errors"
	"net/http"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/test/harness/kafkaauth"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func secretFile(t *testing.T, content string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(path, []byte(content), 0o600))
	return path
}

func login(t *testing.T, o kafka.Options) error {
	t.Helper()
	return kafka.Await(t.Context(), o, time.Minute, discard())
}

// requireRefusal checks that a login fails without waiting, says what to do, and reveals no secret.
func requireRefusal(t *testing.T, o kafka.Options, says string) {
	t.Helper()
	err := login(t, o)
	require.ErrorContains(t, err, says)
	require.Equal(t, kafka.ClassAuthorization, kafka.Classify(err), err)
	require.False(t, kafka.Denied(err), "no right is missing")
	require.NotRegexp(t, "huntertwo|eyJ", err.Error())
}

// withOAuth returns a provider, its broker, and the options that log in to both.
func withOAuth(t *testing.T) (*kafkaauth.Provider, *kafkaauth.Broker, kafka.Options) {
	t.Helper()
	p := kafkaauth.NewProvider(t, "belfry", time.Hour)
	b := p.Broker("identityPoolId=pool-1", "logicalCluster=lkc-1")
	return p, b, kafka.Options{Brokers: b.ListenAddrs(), Credentials: new(kafka.CredentialCache), SASL: kafka.SASL{
		Mechanism: "OAUTHBEARER",
		OAuth: kafka.OAuth{
			TokenURL: p.TokenURL, ClientID: kafkaauth.ClientID, ClientSecretFile: secretFile(t, "\uFEFF"+kafkaauth.ClientSecret+"\r\n"),
			Scopes: kafkaauth.Scope, Audience: kafkaauth.Audience, Extensions: "logicalCluster=lkc-1, identityPoolId=pool-1",
		},
	}}
}

func TestOAuthClientsShareOneToken(t *testing.T) {
	p, b, o := withOAuth(t)
	for range 5 {
		require.NoError(t, login(t, o))
	}
	require.GreaterOrEqual(t, b.Logins.Load(), int64(5))
	require.EqualValues(t, 1, p.Issued.Load())
}

func TestOAuthErrorsNameTheSetting(t *testing.T) {
	_, _, right := withOAuth(t)
	redirect := httptest.NewServer(http.RedirectHandler(right.SASL.OAuth.TokenURL, http.StatusTemporaryRedirect))
	defer redirect.Close()
	page := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("<html>huntertwo")) }))
	defer page.Close()
	for says, change := range map[string]func(*kafka.OAuth){
		"invalid_client: check oauth_client_id and oauth_client_secret_file": func(a *kafka.OAuth) { a.ClientSecretFile = secretFile(t, "huntertwo") },

		"reading oauth_client_secret_file":  func(a *kafka.OAuth) { a.ClientSecretFile += ".missing" },
		"invalid_scope: check oauth_scopes": func(a *kafka.OAuth) { a.Scopes = "other" },
		"status 404: it must be":            func(a *kafka.OAuth) { a.TokenURL += "s" },
		"status 307: it must be":            func(a *kafka.OAuth) { a.TokenURL = redirect.URL },
		"contains no token":                 func(a *kafka.OAuth) { a.TokenURL = page.URL },
		"oauth_audience":                    func(a *kafka.OAuth) { a.Audience = "other" },
		"Kafka refuses the token":           func(a *kafka.OAuth) { a.Extensions = "" },
	} {
		t.Run(says, func(t *testing.T) {
			o := right
			o.Credentials = nil
			change(&o.SASL.OAuth)
			requireRefusal(t, o, says)
		})
	}
	right.SASL = kafka.SASL{Mechanism: "PLAIN", User: "belfry", Password: "huntertwo"}
	requireRefusal(t, right, "this port does not offer PLAIN: check sasl_mechanism")
}

func TestOAuthProviderWithPrivateCA(t *testing.T) {
	p, _, o := withOAuth(t)
	behind, err := url.Parse(p.Issuer)
	require.NoError(t, err)
	front := httptest.NewTLSServer(httputil.NewSingleHostReverseProxy(behind))
	defer front.Close()
	o.Credentials, o.SASL.OAuth.TokenURL = nil, front.URL+"/token"
	requireRefusal(t, o, "name its CA in oauth_ca")
	o.SASL.OAuth.CAFile = secretFile(t, string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: front.Certificate().Raw})))
	require.NoError(t, login(t, o))
}

func TestOAuthWaitsForTheProvider(t *testing.T) {
	p, _, o := withOAuth(t)
	p.Down.Store(true)
	var err error
	site.Await(t, time.Minute, "an answer of the provider", func() bool {
		err = kafka.Await(t.Context(), o, 300*time.Millisecond, discard())
		return !errors.Is(err, context.DeadlineExceeded) // on a busy machine
	})
	require.Regexp(t, "^connecting to Kafka at .*: oauth_token_url answers with status 503", err.Error())
	require.Equal(t, kafka.ClassUnreachable, kafka.Classify(err))
	p.Down.Store(false)
	require.NoError(t, login(t, o))
}

func TestOAuthTokenFile(t *testing.T) {
	p, b, o := withOAuth(t)
	file := secretFile(t, "")
	o.SASL.OAuth = kafka.OAuth{TokenFile: file, Extensions: o.SASL.OAuth.Extensions}
	write := func(token string) {
		require.NoError(t, os.WriteFile(file+".new", []byte(token), 0o600))
		require.NoError(t, os.Rename(file+".new", file))
	}
	valid := p.Token(kafkaauth.Audience, time.Hour)
	for _, content := range []string{"", "Bearer " + valid, `{"access_token":"` + valid + `"}`, valid + "\x01a=b"} {
		write(content)
		requireRefusal(t, o, "must contain a token and nothing else")
	}
	write(p.Token("other", time.Hour))
	requireRefusal(t, o, "audience of the token in oauth_token_file")
	write(p.Token(kafkaauth.Audience, -time.Minute))
	requireRefusal(t, o, "the token in oauth_token_file "+file+" expired at")

	// A running client keeps its record until the file is renewed.
	before, written := b.Logins.Load(), make(chan error, 1)
	kafkatest.Client(t, o).Produce(kafkatest.Limited(t), &kgo.Record{Topic: kafkaauth.Topic}, func(_ *kgo.Record, err error) { written <- err })
	site.Await(t, time.Minute, "refused logins", func() bool { return b.Logins.Load() >= before+8 || len(written) > 0 })
	write("\uFEFF" + valid + "\r\n")
	require.NoError(t, <-written)
}

func TestOAuthRejectsInvalidSettings(t *testing.T) {
	grant := func(tokenURL string) kafka.OAuth {
		return kafka.OAuth{TokenURL: tokenURL, ClientID: "a", ClientSecret: "huntertwo"}
	}
	both := grant("https://login.invalid")
	both.ClientSecretFile = "f"
	for _, c := range []struct {
		says string
		kafka.OAuth
	}{
		{"OAUTHBEARER needs oauth_token_url", kafka.OAuth{}},
		{"oauth_token_file replaces", kafka.OAuth{TokenFile: "f", ClientID: "a"}},
		{"remove one of them", both},
		{"must be a URL", grant("login.invalid/token")},
		{"must be a URL", grant("https://a:huntertwo@login.invalid")},
		{"client secret unencrypted", grant("http://login.invalid")},
		{"entry 2 of oauth_extensions", kafka.OAuth{TokenFile: "f", Extensions: "a=b,huntertwo"}},
		{"entry 2 of oauth_extensions", kafka.OAuth{TokenFile: "f", Extensions: "a=b,a=c"}},
		{"entry 1 of oauth_extensions", kafka.OAuth{TokenFile: "f", Extensions: "auth=huntertwo"}},
		{"entry 1 of oauth_extensions", kafka.OAuth{TokenFile: "f", Extensions: "a=b\x01c=d"}},
		{"OAUTHBEARER without TLS would send a token", grant("https://login.invalid")},
	} {
		err := kafka.Options{Brokers: []string{"kafka.invalid:9092"}, SASL: kafka.SASL{Mechanism: "OAUTHBEARER", OAuth: c.OAuth}}.Check()
		require.ErrorContains(t, err, c.says)
		require.NotContains(t, err.Error(), "huntertwo")
	}
}

func TestOnlyARefusedClientBlamesTheSecret(t *testing.T) {
	for _, c := range []struct {
		status     int
		body, says string
	}{
		{400, `{"error":"invalid_resource","error_description":"AADSTS500011: hush"}`, "invalid_resource (AADSTS500011): check oauth_scopes"},
		{403, `{"error":"access_denied"}`, "access_denied: check oauth_audience"},
		{401, `{"error":"access_denied"}`, "the secret may have expired"},
		{400, `{"error":"hush"}`, "status 400: check oauth_scopes"},
	} {
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set("Content-Type", "application/json")
			w.WriteHeader(c.status)
			_, _ = w.Write([]byte(c.body))
		}))
		_, err := kafka.OAuth{TokenURL: s.URL, ClientID: "a", ClientSecret: "hush"}.Token(t.Context(), nil, "")
		s.Close()
		require.ErrorContains(t, err, c.says)
		require.NotContains(t, err.Error(), "hush")
	}
}
