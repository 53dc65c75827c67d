package httpserver

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/host"
)

func TestCertificateChangesOnceItsKeyFits(t *testing.T) {
	dir := t.TempDir()
	o := Options{CertFile: filepath.Join(dir, "cert"), KeyOfCert: filepath.Join(dir, "key")}
	write := func(file, text string) { require.NoError(t, os.WriteFile(file, []byte(text), 0o600)) }
	c := NewCertificate(o.CertFile, o.KeyOfCert)
	presented := func() string { return c.pair.Current().Leaf.Subject.CommonName }
	require.ErrorContains(t, c.pair.Refresh(t.Context()), "--http-cert")
	_, err := c.present(nil)
	require.Error(t, err)

	certificate, key, err := host.NewCertificate("old", "1")
	require.NoError(t, err)
	write(o.CertFile, certificate)
	write(o.KeyOfCert, key)
	require.NoError(t, c.pair.Refresh(t.Context()))

	certificate, key, err = host.NewCertificate("renewed", "2")
	require.NoError(t, err)
	write(o.CertFile, certificate)
	require.Equal(t, "old", presented())
	require.Equal(t, "old", presented())
	require.ErrorContains(t, c.pair.Refresh(t.Context()), "does not match")
	write(o.KeyOfCert, key)
	require.Equal(t, "renewed", presented())
	require.NoError(t, os.Remove(o.CertFile))
	require.Equal(t, "renewed", presented())
}
