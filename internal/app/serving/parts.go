package serving

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/app/httpserver"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/reload"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/server/auth"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// providerEvery is how often a server asks whether its identity provider is there.
const providerEvery = 15 * time.Second

// Login has the settings of single sign-on.
type Login struct {
	OIDC auth.OIDC
	// SecretFile contains the client secret. It is empty for a public client.
	SecretFile string
}

// Settings are the flags of a server that name files, addresses and services.
type Settings struct {
	HTTP httpserver.Options
	// Login is nil without single sign-on.
	Login *Login
	// Notices are the targets of notices. If it is nil, this process delivers none.
	Notices *notify.Settings
}

// Parts are the optional parts of a server that need no Kafka.
type Parts struct {
	http        httpserver.Options
	targets     *noticeTargets
	certificate *httpserver.Certificate // nil without TLS
	provider    *auth.Provider          // nil without single sign-on
}

// OpenParts starts to open the file of notice targets, the certificate, the file of webhooks and single sign-on. A role calls
// it before it connects to Kafka, so that a mistake in these settings is refused before anything has changed.
func OpenParts(ctx context.Context, parts *lifecycle.Parts, stack *lifecycle.Stack, s Settings, log *slog.Logger) (*Parts, error) {
	opened := &Parts{http: s.HTTP, targets: openNoticeTargets(ctx, parts, stack, s.Notices)}
	if s.HTTP.CertFile != "" {
		opened.certificate = httpserver.NewCertificate(s.HTTP.CertFile, s.HTTP.KeyOfCert)
		parts.Open(ctx, stack, opened.certificate.Part())
	}
	if s.HTTP.Hooks != "" {
		parts.Open(ctx, stack, hooksPart(parts, s.HTTP.Hooks))
	}
	if s.Login == nil {
		return opened, nil
	}
	oidc := s.Login.OIDC
	oidc.Log = log
	provider, err := auth.NewProvider(oidc)
	if err != nil {
		return nil, err
	}
	opened.provider = provider
	parts.Open(ctx, stack, loginPart(provider, s.Login))
	return opened, nil
}

// hooksPart returns the optional part that checks that the file of webhooks can be read, so that a typo in --hooks is
// refused. An error within the file does not stop a start. Once the server runs, reportHooks reports both kinds of
// errors.
func hooksPart(parts *lifecycle.Parts, path string) lifecycle.Part {
	read := func() error {
		_, err := os.ReadFile(path)
		return err
	}
	return lifecycle.Part{
		Name: lifecycle.PartHooks, Setting: lifecycle.AbsolutePaths(path),
		Try: func(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
			if err := parts.CheckFile(ctx, path, read); err != nil {
				return lifecycle.Result{Err: fmt.Errorf("--hooks: %w", err), Usage: true, ReportedElsewhere: true}
			}
			return lifecycle.Result{}
		},
	}
}

// loginPart returns the optional part that connects to the identity provider, with the newest client secret.
// Only a missing secret or a wrong issuer can be a mistake. Any other error is an outage of the provider.
func loginPart(provider *auth.Provider, login *Login) lifecycle.Part {
	secret := reload.New(func() (*string, error) { return readClientSecret(login.SecretFile) }, login.SecretFile)
	return lifecycle.Part{
		Name: lifecycle.PartLogin, Setting: append(lifecycle.AbsolutePaths(login.SecretFile), login.OIDC.Issuer), CheckEvery: providerEvery,
		Try: func(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
			err := secret.Refresh(ctx)
			if secret.Last() == nil {
				return lifecycle.Result{Err: err, Usage: true}
			}
			err = cmp.Or(provider.Connect(ctx, *secret.Last()), provider.LoginProblem())
			if errors.Is(err, auth.ErrWrongIssuer) {
				return lifecycle.Result{Err: err}
			}
			return lifecycle.Result{Err: err, Cause: lifecycle.Outage}
		},
	}
}

// readClientSecret returns the secret in the file of --oidc-secret-file. A public client has no file, and its secret is empty.
func readClientSecret(file string) (*string, error) {
	if file == "" {
		return new(""), nil
	}
	text, err := textfile.Load(os.Open, file)
	if err != nil {
		return nil, fmt.Errorf("--oidc-secret-file: %w", err)
	}
	return new(strings.TrimSpace(string(text))), nil
}
