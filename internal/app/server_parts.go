package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/blocking"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/server/auth"
)

// providerEvery is how often a server asks whether its identity provider is there.
const providerEvery = 15 * time.Second

// Login has the settings of single sign-on.
type Login struct {
	auth.OIDC
	// SecretFile contains the client secret. It is empty for a public client.
	SecretFile string
}

// openWebParts opens the certificate, the webhooks' file and single sign-on. They need no Kafka, so a role
// calls this first. The provider is nil if login is.
func (o *Node) openWebParts(ctx context.Context, st *stack, http *HTTPOptions, login *Login) (*auth.Provider, error) {
	if http.CertFile != "" {
		http.certificate = certificateIn(http.CertFile, http.KeyOfCert)
		o.parts.open(ctx, st, part{partKind: kindOf(partCertificate), setting: absolutePaths(http.certificate.files...), try: http.certificate.refresh})
	}
	if http.Hooks != "" {
		o.parts.open(ctx, st, o.parts.hooksFile(http.Hooks))
	}
	if login == nil {
		return nil, nil
	}
	settings := login.OIDC
	settings.Log = o.Log
	provider, err := auth.NewProvider(settings)
	if err != nil {
		return nil, err
	}
	o.parts.open(ctx, st, loginPart(provider, login))
	return provider, nil
}

func certificateIn(certFile, keyFile string) *renewed[tls.Certificate] {
	return &renewed[tls.Certificate]{files: []string{certFile, keyFile}, load: func() (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			return nil, fmt.Errorf("reading --http-cert and --http-key: %w", err)
		}
		return &pair, nil
	}}
}

// hooksFile only checks that the file can be read. Faults within it stop no start, and reportHooks reports both.
func (ps *parts) hooksFile(path string) part {
	return part{partKind: kindOf(partHooks), setting: absolutePaths(path), usage: true, try: func(ctx context.Context, _ *roles) error {
		err := blocking.Run(ctx, &ps.files, path, fileWait, func() error {
			_, err := os.ReadFile(path)
			return err
		})
		if err != nil {
			return alreadyReported(fmt.Errorf("--hooks: %w", err))
		}
		return nil
	}}
}

// secretFileError tells a missing client secret from an error of the provider.
type secretFileError struct{ error }

func loginPart(provider *auth.Provider, login *Login) part {
	secret := &renewed[string]{files: []string{login.SecretFile}, load: func() (*string, error) {
		if login.SecretFile == "" {
			return new(""), nil
		}
		text, err := textfile.Load(os.Open, login.SecretFile)
		if err != nil {
			return nil, secretFileError{fmt.Errorf("--oidc-secret-file: %w", err)}
		}
		return new(strings.TrimSpace(string(text))), nil
	}}
	return part{
		partKind: kindOf(partLogin), setting: append(absolutePaths(login.SecretFile), login.Issuer), every: providerEvery,
		isOutage: func(err error) bool {
			return !errors.Is(err, auth.ErrWrongIssuer) && !errors.As(err, new(secretFileError))
		},
		try: func(ctx context.Context, _ *roles) error {
			err := secret.refresh(ctx, nil)
			loaded := secret.loaded.Load()
			if loaded == nil {
				return err
			}
			return cmp.Or(provider.Connect(ctx, *loaded.value), provider.LoginProblem())
		},
	}
}
