package httpserver

import (
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestWithHostName(t *testing.T) {
	host, err := os.Hostname()
	require.NoError(t, err)
	require.Equal(t, "https://"+host+":8443", WithHostName("https://[::]:8443"))
	require.Equal(t, "http://"+host+":80", WithHostName("http://0.0.0.0:80"))
	require.Equal(t, "https://example.org/cron", WithHostName("https://example.org/cron"))
}
