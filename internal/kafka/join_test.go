package kafka_test

import (
	"crypto/tls"
	"encoding/pem"
	"log/slog"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/kafka"
)

func TestJoinedTrustsOnlyTheCAOfItsFile(t *testing.T) {
	server := httptest.NewTLSServer(nil) // for its certificate
	server.Close()
	b, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.TLS(&tls.Config{Certificates: server.TLS.Certificates}),
		kfake.EnableSASL(), kfake.Superuser("SCRAM-SHA-512", "web1", "word"))
	require.NoError(t, err)
	defer b.Close()
	f := host.File{Brokers: b.ListenAddrs(), TLS: true, Mechanism: "SCRAM-SHA-512", User: "web1", Password: "word"}
	connect := func() error {
		return kafka.Await(t.Context(), kafka.Options{TLS: kafka.TLS{Insecure: true}}.Joined(&f), time.Minute, slog.New(slog.DiscardHandler))
	}
	f.CA = string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: server.Certificate().Raw}))
	require.NoError(t, connect())
	f.CA, _, err = host.NewCertificate("other", "secret")
	require.NoError(t, err)
	require.ErrorAs(t, connect(), new(*tls.CertificateVerificationError))
}
