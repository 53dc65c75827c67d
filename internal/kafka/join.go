package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"net"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/core/host"
)

// Joined returns o with the brokers, the trust and the credential of a join file in place of its own.
func (o Options) Joined(f *host.File) Options {
	o.Brokers, o.Environment, o.Credentials = f.Brokers, nil, new(CredentialCache)
	o.TLS = TLS{Enabled: f.TLS, ServerName: f.ServerName, Pin: f.Trusts, CA: f.CA, Cert: f.Certificate, Key: f.Key}
	o.SASL = SASL{Mechanism: f.Mechanism, User: f.User, Password: f.Password}
	return o
}

// verifyPin accepts only the server whose key has the fingerprint t.Pin.
func (t TLS) verifyPin(s tls.ConnectionState) error {
	if host.FingerprintOf(s.PeerCertificates[0]) == t.Pin {
		return nil
	}
	return &tls.CertificateVerificationError{UnverifiedCertificates: s.PeerCertificates, Err: errors.New("the server's TLS key does not match")}
}

// CheckAccess returns nil if a broker lets the client log in and see a topic, which need not exist.
func CheckAccess(ctx context.Context, cl *kgo.Client, name string) error {
	_, err := TopicID(ctx, cl, name)
	return err
}

// TopicID is like CheckAccess, and returns the topic's ID. That is zero if there is no such topic, and before Kafka 2.8.
func TopicID(ctx context.Context, cl *kgo.Client, name string) (id [16]byte, err error) {
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{{Topic: &name}}
	resp, err := req.RequestWith(ctx, cl)
	if err != nil || len(resp.Topics) != 1 {
		return id, err
	}
	if resp.Topics[0].ErrorCode == kerr.TopicAuthorizationFailed.Code {
		return id, kerr.TopicAuthorizationFailed
	}
	return resp.Topics[0].TopicID, nil
}

// CertificateRefused reports whether the server has answered the client's certificate with TLS's alert
// bad_certificate, for which crypto/tls has no exported type.
func CertificateRefused(err error) bool {
	const badCertificate = tls.AlertError(42)
	op, ok := errors.AsType[*net.OpError](err)
	return ok && op.Op == "remote error" && op.Err.Error() == badCertificate.Error()
}
