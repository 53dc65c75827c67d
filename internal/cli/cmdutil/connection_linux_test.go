package cmdutil

import (
	"io"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// A broker that waits for its disk accepts connections, but does not answer.
func TestCommandNamesTheFullDiskOfUp(t *testing.T) {
	for lacking, options := range map[string]string{"space": "size=64k", "inodes": "size=64m,nr_inodes=3"} {
		t.Run(lacking, func(t *testing.T) {
			dir := t.TempDir()
			if err := unix.Mount("small", dir, "tmpfs", 0, options); err != nil {
				t.Skipf("cannot mount a tmpfs: %v", err)
			}
			defer func() { require.NoError(t, unix.Unmount(dir, 0)) }()
			require.NoError(t, os.WriteFile(filepath.Join(dir, disk.FormatFile), []byte("1\n"), 0o600))
			require.NoError(t, os.WriteFile(broker.SecretIn(dir), []byte("secret\n"), 0o600))
			silent, err := new(net.ListenConfig).Listen(t.Context(), "tcp", "127.0.0.1:0")
			require.NoError(t, err)
			defer func() { require.NoError(t, silent.Close()) }()

			var stderr strings.Builder
			c := Connection{settings.Connection{
				Brokers: []string{silent.Addr().String()}, Prefix: "belfry.", Wait: 100 * time.Millisecond,
				ConnectTimeout: time.Second, RequestTimeout: time.Second,
				SASLMechanism: broker.Mechanism, SASLUser: broker.User, SASLPasswordFile: broker.SecretIn(dir),
			}}
			_, err = c.Dial(t.Context(), NewSession("info", "text", io.Discard, &stderr))
			require.Equal(t, ExitUnreachable, Complain(&stderr, err), stderr.String())
			require.Contains(t, stderr.String(), dir+" has no free "+lacking)
			require.NotContains(t, stderr.String(), "BELFRY_BROKERS")
		})
	}
}
