package join

import (
	"errors"
	"log/slog"
	"os"
	"testing"
	"testing/fstest"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/core/host"
)

// boot is one start of a host's worker.
type boot struct {
	hostname, id, transientID, hardware string
	checksum                            uint32
	temporary                           bool
}

func (b boot) file(dir string) *machineFile {
	o := process.Options{StateDir: dir}
	o.Host, o.Join, o.Log = b.hostname, &host.File{Name: "web1", Checksum: b.checksum}, slog.New(slog.DiscardHandler)
	return newMachineFile(o, b.temporary, fstest.MapFS{
		"etc/machine-id": {Data: []byte(b.id + "\n")}, "run/machine-id": {Data: []byte(b.transientID)},
		"sys/class/dmi/id/product_uuid": {Data: []byte(b.hardware)},
	})
}

func nameIsFree() (string, error) { return "", nil }

func TestJoinFileStaysWithItsMachine(t *testing.T) {
	t.Parallel()
	original := boot{hostname: "a", id: "1", hardware: "x"}
	for name, c := range map[string]struct {
		first, second boot
		refused       bool
	}{
		"restart":               {original, original, false},
		"new hostname":          {original, boot{hostname: "b", id: "1", hardware: "x"}, false},
		"no longer root":        {original, boot{hostname: "a", id: "1"}, false},
		"clone with a new ID":   {original, boot{hostname: "a", id: "2"}, true},
		"clone of the disk":     {original, boot{hostname: "a", id: "1", hardware: "y"}, true},
		"clone with a new file": {original, boot{id: "2", checksum: 1}, false},
		"autoscaled":            {original, boot{id: "2", temporary: true}, false},
		"recreated container":   {boot{hostname: "a", hardware: "x"}, boot{hostname: "b", hardware: "y"}, false},
		"an ID for each boot":   {boot{id: "1", transientID: "1", hardware: "x"}, boot{id: "2", transientID: "2", hardware: "x"}, false},
	} {
		dir := t.TempDir()
		require.NoError(t, c.first.file(dir).claim(nameIsFree), name)
		require.Equal(t, c.refused, c.second.file(dir).claim(nameIsFree) != nil, name)
		require.NoError(t, c.first.file(dir).claim(nameIsFree), name)
	}
}

func TestSecondUserOfAJoinFileDoesNotWaitForItsTurn(t *testing.T) {
	t.Parallel()
	f, inUse := boot{hostname: "copy", id: "2"}.file(t.TempDir()), errors.New("in use")
	require.ErrorIs(t, f.claim(func() (string, error) { return "production", inUse }), inUse)
	err := f.claim(nameIsFree)
	require.ErrorContains(t, err, `belongs to the machine "production"`)
	require.ErrorContains(t, err, "rm "+f.path)
	require.NoError(t, os.Remove(f.path))
	require.NoError(t, f.claim(nameIsFree))
}
