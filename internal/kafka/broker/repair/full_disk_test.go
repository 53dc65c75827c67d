package repair

import (
	"bytes"
	"encoding/binary"
	"slices"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
)

// For some timestamps, the part of an entry and the bytes after it have a valid checksum.
func TestPartialEntryIsDroppedWhateverItsChecksum(t *testing.T) {
	for n := range uint64(5000) {
		entry := make([]byte, disk.IndexEntrySize)
		binary.LittleEndian.PutUint64(entry[6:], 1_800_000_000_000+n*7919)
		entry[0], entry[1] = 1, byte(disk.Castagnoli(entry[2:]))
		whole := bytes.Repeat(entry, 40)
		written := slices.Concat(whole[:Sector], whole[Sector-Sector%disk.IndexEntrySize:])

		require.Equal(t, whole, withoutPartialEntries(written), "timestamp %d", n)
		require.Equal(t, whole, withoutPartialEntries(whole), "timestamp %d", n)
	}
}
