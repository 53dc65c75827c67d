package disk

// CheckpointFile and CleanFile each contain one entry in the format of a state log.
const (
	CheckpointFile = "belfry-checkpoint"
	CleanFile      = "belfry-clean"
)

// Checkpoint says what is known to be on disk. No power cut can take it away, so
// inspect knows that a partition which ends before is damaged. It has offsets and
// no sizes of segments, because releases that do not know it may compact the folder.
type Checkpoint struct {
	Topics []byte           `json:"topics"` // a copy of TopicsFile
	Ends   map[string]int64 `json:"ends"`   // the next offset, by PartitionName

	// CommitLog means that the process writes a commit log. Releases up to 0.7 leave that file as they find it.
	CommitLog bool `json:"commit_log,omitzero"`
	// Sizes are those of the state logs. Releases up to 0.8 do not record how far they have synced, and leave it out.
	Sizes map[string]int64 `json:"sizes,omitzero"`
}

// Manifest is the content of CleanFile, the mark of a proper shutdown: the CRC of
// every file by its path. That of a segment is 0, because its batches have their
// own. Earlier releases write LegacyMark instead, and all remove the mark when they
// start.
type Manifest map[string]uint32

// LegacyMark is the content of CleanFile in releases without a Manifest.
const LegacyMark = "1\n"
