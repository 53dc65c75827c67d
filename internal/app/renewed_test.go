package app

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/host"
)

func TestCertificateChangesOnceItsKeyFits(t *testing.T) {
	dir := t.TempDir()
	o := HTTPOptions{CertFile: filepath.Join(dir, "cert"), KeyOfCert: filepath.Join(dir, "key")}
	write := func(file, text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	presented := func() string { return o.certificate.current().Leaf.Subject.CommonName }
	o.certificate = certificateIn(o.CertFile, o.KeyOfCert)
	require.ErrorContains(t, o.certificate.refresh(t.Context(), nil), "--http-cert")
	_, err := o.presentCertificate(nil)
	require.Error(t, err)

	certificate, key, err := host.NewCertificate("old", "1")
	require.NoError(t, err)
	write(o.CertFile, certificate)
	write(o.KeyOfCert, key)
	require.NoError(t, o.certificate.refresh(t.Context(), nil))

	certificate, key, err = host.NewCertificate("renewed", "2")
	require.NoError(t, err)
	write(o.CertFile, certificate)
	require.Equal(t, "old", presented())
	require.Equal(t, "old", presented())
	require.ErrorContains(t, o.certificate.refresh(t.Context(), nil), "does not match")
	write(o.KeyOfCert, key)
	require.Equal(t, "renewed", presented())
	require.NoError(t, os.Remove(o.CertFile))
	require.Equal(t, "renewed", presented())
}
