package owner

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/timer"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
)

// LookUpOrigin asks Kafka for the cluster's ID and for those of the topics whose offsets a shard's record contains. Each load calls it, and compares
// the answer with the record's headers to recognise a copy or a recreated topic. Package recovery calls it to write such records.
func LookUpOrigin(ctx context.Context, cl *kgo.Client, names topic.Names) (metadata.Origin, error) {
	return metadata.LookUpOrigin(ctx, cl, names.State(), names.Jobs(), names.Commands())
}

// headers contains what an owner keeps in the Kafka headers of its records. The loader fills it, the inbox updates timersOrigin,
// and the committer updates unsent and writes all of it. All three run on the owner's goroutine.
type headers struct {
	// origin says where the offsets in the shard's record are valid, and timersOrigin those in the cursor of its timers.
	origin, timersOrigin metadata.Origin
	lostJobs             lostJobs
	unsent               unsentSignals
}

// addTo sets the headers of the shard's record and of the cursor of its timers, if they are among the records.
// The committer calls it just before each transaction begins.
func (h *headers) addTo(records []*kgo.Record) {
	for _, r := range records {
		switch {
		case string(r.Key) == topic.ShardKey && r.Topic == h.origin.Topic:
			r.Headers = slices.Concat(h.origin.Headers(), h.lostJobs.headers(), h.unsent.headers())
		case string(r.Key) == timer.CursorKey && r.Topic == h.timersOrigin.Topic:
			r.Headers = h.timersOrigin.Headers()
		}
	}
}

// ErrCopy means that the topics are a copy of those of another installation.
var ErrCopy = errors.New("these topics are a copy, such as MirrorMaker's, and using them directly would repeat runs. " +
	`Run "belfry recover" to create an installation from the copy (docs/operating/recovery.md)`)

// isCopy reports whether a shard's record was written to another cluster or topic than the one in which it was found. Each load
// asks, and so does CheckOriginal. A mirror changes the offsets, so the record's would point to other records.
//
// Releases up to 0.4 name no origin. But their owners write in transactions, which a mirror does not keep. A
// restore of `belfry up` does not keep them either, and is not a copy.
func isCopy(r *kgo.Record, here metadata.Origin) bool {
	if written := metadata.OriginOf(r); written.Topic != "" {
		return written.Topic != here.Topic || written.Cluster != here.Cluster
	}
	record, err := topic.DecodeShard(r.Value)
	return err == nil && record.Incarnation != 0 && !r.Attrs.IsTransactional() && !here.Embedded()
}

// CheckOriginal returns ErrCopy if the latest record of any shard shows that the topics are a copy, such as MirrorMaker's. Members call it
// before they start to work, and so do a move and the activation of a passive Kafka. cl must not be consuming anything else.
func CheckOriginal(ctx context.Context, cl *kgo.Client, names topic.Names) error {
	const tail = 200 // offsets; most transactions of a shard end with its record
	here, err := LookUpOrigin(ctx, cl, names)
	if err != nil {
		return err
	}
	// A partition without a leader is left out. Its shard checks its own record when it loads.
	from, err := fetch.AwaitOffsets(ctx, cl, names.State(), fetch.End())
	if len(from) == 0 {
		return err
	}
	for p, end := range from {
		from[p] = max(end-tail, 0)
	}
	latest := map[int32]*kgo.Record{}
	_, err = fetch.ReadWith(ctx, cl, nil, names.State(), from, fetch.ReadUncommitted, func(r *kgo.Record) error {
		if string(r.Key) == topic.ShardKey {
			latest[r.Partition] = r
		}
		return nil
	})
	for _, r := range latest {
		if isCopy(r, here) {
			return ErrCopy
		}
	}
	return err
}

const (
	// jobsLostHeader, on the record of a shard, says when it noticed that the jobs topic was created again.
	jobsLostHeader = "jobs-lost"
	// keepLostDays is how long after that a job without a definition does not count as deleted.
	keepLostDays = 7
)

// lostJobs has the jobs whose definitions were lost when the jobs topic was deleted and created again. A job without a definition normally
// counts as deleted. A lost job instead keeps its state, with its timers and pauses, until the job files are applied again.
type lostJobs struct {
	since    time.Time // zero if nothing is lost
	reported bool      // by an earlier owner
	names    map[string]bool
}

// findLostJobs returns all jobs in the core as lost if the jobs topic was created again within keepLostDays, and otherwise none. A load
// calls it with the shard's record, when the states are restored. loadJobs then removes each job whose definition it finds.
func findLostJobs(record *kgo.Record, origin metadata.Origin, core *shard.Shard) (lost lostJobs) {
	for _, h := range record.Headers {
		if h.Key == jobsLostHeader {
			lost.reported = lost.since.UnmarshalText(h.Value) == nil
		}
	}
	if origin.Recreated(metadata.OriginOf(record), 0) {
		lost = lostJobs{since: time.Now().UTC()}
	}
	if lost.since.AddDate(0, 0, keepLostDays).Before(time.Now()) {
		return lostJobs{}
	}
	lost.names = map[string]bool{}
	core.States(func(st jobstate.JobState) {
		if st.Version != "" {
			lost.names[st.Job] = true
		}
	})
	return lost
}

// headers returns the header that tells the next owner since when definitions are missing, or nil if none is. It is added each time
// that the shard's record is written.
func (l *lostJobs) headers() []kgo.RecordHeader {
	if len(l.names) == 0 {
		return nil
	}
	return []kgo.RecordHeader{{Key: jobsLostHeader, Value: l.since.AppendFormat(nil, time.RFC3339)}}
}

// inputs returns an input for each job that is still lost when a load has read all definitions. The core then treats the definition as
// unreadable, so the job keeps its state and does not run. Only the first owner that notices the loss writes dead letters.
func (l *lostJobs) inputs(by string) (inputs []shard.Input) {
	for i, name := range slices.Sorted(maps.Keys(l.names)) {
		reason := fmt.Sprintf("the jobs topic was deleted and created again, so %s does not run; "+
			"apply all job files within %d days to keep the timers and pauses", name, keepLostDays)
		inputs = append(inputs, shard.Unreadable{
			Job: name, Replayed: l.reported || i >= topic.MaxListed,
			Letter: run.DeadLetter{At: l.since, By: by, Key: []byte(name), Reason: reason},
		})
	}
	return inputs
}
