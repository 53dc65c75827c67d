package app

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/host"
)

func TestCertificateChangesOnceItsKeyFits(t *testing.T) {
	dir := t.TempDir()
	o := HTTPOptions{CertFile: filepath.Join(dir, "cert"), KeyOfCert: filepath.Join(dir, "key")}
	write := func(file, text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	presented := func() string { return o.certificate().Leaf.Subject.CommonName }
	var logged strings.Builder
	log := slog.New(slog.NewTextHandler(&logged, nil))
	require.ErrorContains(t, o.loadCertificate(log), "--http-cert")

	certificate, key, err := host.NewCertificate("old", "1")
	require.NoError(t, err)
	write(o.CertFile, certificate)
	write(o.KeyOfCert, key)
	require.NoError(t, o.loadCertificate(log))

	certificate, key, err = host.NewCertificate("renewed", "2")
	require.NoError(t, err)
	write(o.CertFile, certificate)
	require.Equal(t, "old", presented())
	require.Equal(t, "old", presented())
	require.Equal(t, 1, strings.Count(logged.String(), "does not match"))
	write(o.KeyOfCert, key)
	require.Equal(t, "renewed", presented())
	require.NoError(t, os.Remove(o.CertFile))
	require.Equal(t, "renewed", presented())
}
