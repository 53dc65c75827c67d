package secret

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func TestCertificatesNoticeARenewalWithoutARun(t *testing.T) {
	short, _ := site.ClientCertificate(t)
	endless, _, err := host.NewCertificate("shop", "seed")
	require.NoError(t, err)
	var c Certificates
	later := time.Now().AddDate(0, 0, 2)
	with := func(value string) *Source { return &Source{Variables: map[string]string{Prefix + "SHOP": value}} }

	c.Note("shop", short)
	require.True(t, c.Ends(t.Context(), with(short), later)[0].Near(later))
	require.False(t, c.Ends(t.Context(), with(endless), later)[0].Near(later))
	c.Note("shop", short)
	require.Empty(t, c.Ends(t.Context(), &Source{}, later), "the secret was removed")
}
