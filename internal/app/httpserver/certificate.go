package httpserver

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/reload"
	"github.com/belfry-cron/belfry/internal/core/expiry"
)

// Certificate is the TLS certificate of --http. It is read again when its files change, so a renewal needs no restart.
type Certificate struct {
	certFile, keyFile string
	pair              *reload.Value[tls.Certificate]
}

// NewCertificate returns the certificate in two PEM files. They are first read when its Part is opened.
func NewCertificate(certFile, keyFile string) *Certificate {
	load := func() (*tls.Certificate, error) {
		pair, err := tls.LoadX509KeyPair(certFile, keyFile)
		if err != nil {
			return nil, fmt.Errorf("reading --http-cert and --http-key: %w", err)
		}
		return &pair, nil
	}
	return &Certificate{certFile: certFile, keyFile: keyFile, pair: reload.New(load, certFile, keyFile)}
}

// Part returns the optional part that reads the certificate's files, and is down while they cannot be used.
func (c *Certificate) Part() lifecycle.Part {
	return lifecycle.Part{
		Name: lifecycle.PartCertificate, Setting: lifecycle.AbsolutePaths(c.certFile, c.keyFile),
		Try: func(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
			return lifecycle.Result{Err: c.pair.Refresh(ctx)}
		},
	}
}

// IsLoaded reports whether the files have been read since the start. Until then, all HTTPS connections fail.
func (c *Certificate) IsLoaded() bool { return c.pair.Last() != nil }

// End returns when the certificate that clients get expires, so that Belfry can warn in time. After a renewal that went
// wrong, that is not the one in the file. c is nil without TLS, and the result is then zero.
func (c *Certificate) End() expiry.End {
	if c == nil {
		return expiry.End{}
	}
	var chain []*x509.Certificate
	for _, der := range cmp.Or(c.pair.Current(), &tls.Certificate{}).Certificate {
		if parsed, err := x509.ParseCertificate(der); err == nil {
			chain = append(chain, parsed)
		}
	}
	return expiry.OfChain(expiry.HTTPSCertificate, "", chain)
}

// present returns the newest certificate for a TLS handshake. While none has been read, the handshake fails: the server
// never falls back to plain HTTP.
func (c *Certificate) present(*tls.ClientHelloInfo) (*tls.Certificate, error) {
	if pair := c.pair.Current(); pair != nil {
		return pair, nil
	}
	return nil, errors.New("--http-cert and --http-key cannot be read")
}
