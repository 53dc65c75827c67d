package clock

import (
	"path/filepath"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestRetentionIgnoresAJumpForADay(t *testing.T) {
	const year = 365 * 24 * time.Hour
	path, start := filepath.Join(t.TempDir(), "clock"), time.Unix(1_800_000_000, 0)
	r := OpenRetention(path, time.Time{})
	at := func(wall, ran time.Duration) time.Duration { return r.advance(start.Add(wall), ran).Sub(start) }

	require.Zero(t, at(0, 0))
	require.Equal(t, time.Hour, at(year+time.Hour, time.Hour), "the clock jumps")
	require.Equal(t, 2*time.Hour, at(2*time.Hour, time.Hour), "it is corrected")

	r = OpenRetention(path, time.Time{})
	require.Equal(t, 2*time.Hour, at(year, 0), "a start with a wrong clock")
	require.Equal(t, 22*time.Hour, at(year+20*time.Hour, 20*time.Hour))
	r = OpenRetention(path, time.Time{})
	require.Equal(t, 22*time.Hour, at(year+20*time.Hour, 0), "a restart does not end the day")
	require.Equal(t, year+24*time.Hour, at(year+24*time.Hour, 4*time.Hour), "nor does it begin another")

	r = OpenRetention(path+"2", start)
	require.Zero(t, at(year, 0), "the first start after an upgrade")
}
