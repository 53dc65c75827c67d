package runs

import (
	"bytes"
	"cmp"
	"context"
	"hash/maphash"
	"maps"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/time/instant"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// A scan first reads firstStep offsets of each shard, and then ever more, up to maxStep at a time of all shards.
const firstStep, maxStep = 512, 16_384

// runScan finds runs by reading the events backwards from their end.
//
// In that direction, the first event that it sees of a run is the last one. The events from the last
// enqueued one on say whether the run is wanted, so most runs are forgotten after a few records. For the others
// it reads on until scan.BeforeDue before their due time, where they are whole. Once there are enough of them,
// that is also where the scan ends: a run without later events is due earlier than they are.
type runScan struct {
	t *scan.Topics
	f *Filter
	// found has whole runs. expected has the wanted runs before they are whole, so that older ones are
	// ruled out at once: a busy installation has 100,000 runs within scan.BeforeDue.
	found, expected Selection
	// known is List.Known. No run is ruled out by its bytes alone before it is true.
	known bool

	shards  map[int32]*shardScan
	jobs    map[string]bool               // whether each job that was seen is wanted
	offsets map[time.Time]map[int32]int64 // the answers of scan.Topics.OffsetsAt
	seed    maphash.Seed
}

// shardScan is the position of a runScan in one partition.
type shardScan struct {
	partition int32
	// unread is the offset from which everything was read, and step how many offsets come next.
	unread, step int64
	// reached is the time of the latest record in the last step.
	reached time.Time
	// searchFrom is the offset before which only the events of pending runs count.
	searchFrom int64
	// seeded says that pending has all wanted runs from the start.
	seeded bool

	pending map[string]*pendingRun // by ID
	// rejected has the due times, in seconds, of the unwanted runs that may have earlier events, by the hash of their ID.
	rejected map[uint64]int64
}

// pendingRun is a run that may be wanted, and may have earlier events.
type pendingRun struct {
	due     time.Time
	records [][]byte // the last event first
	// reported says that one of them is the end of an attempt or of the run.
	reported bool
	// successFence is the fence of the last event if that reports the exit code 0 and a success.
	successFence int64
	// wanted says that its last dispatch was found to match. folded is the run of all records, or nil.
	wanted bool
	folded *ledger.Run
}

// peeked is a record with its head.
type peeked struct {
	topic.EventHead
	value  []byte
	offset int64
	shard  *shardScan
}

// newRunScan prepares a search for the runs of a filter, which begins at the last event of each shard with wanted jobs. If
// the filter asks for unfinished runs, it first reads the jobs' states, which list those however old they are.
func newRunScan(ctx context.Context, t *scan.Topics, f *Filter) (*runScan, error) {
	listJobs := func(ctx context.Context, f jobs.Filter) ([]jobs.JobStatus, error) { return jobs.List(ctx, t, f) }
	empty, err := NewSelection(ctx, listJobs, *f)
	if err != nil {
		return nil, err
	}
	s := &runScan{
		t: t, f: f, found: empty, expected: empty, seed: maphash.MakeSeed(),
		shards: map[int32]*shardScan{}, jobs: map[string]bool{}, offsets: map[time.Time]map[int32]int64{},
	}
	names, listed := empty.JobNames()
	if listed && len(names) == 0 {
		return s, nil
	}
	var partitions []int32
	if listed {
		partitions = t.ShardsOfJobs(slices.Values(names))
	}
	var stored states.Set
	if f.AllOf(run.StateStarted) || f.AllUnstarted() { // before the ends, which then include the events of these runs
		if stored, err = states.ReadShards(ctx, t, partitions, empty.WantsJob); err != nil {
			return nil, err
		}
	}
	ends, err := fetch.AwaitOffsets(ctx, t.Client, t.Names.Events(), fetch.End(), partitions...)
	if err != nil {
		return nil, err
	}
	for p, end := range ends {
		s.shards[p] = &shardScan{partition: p, unread: end, step: firstStep, pending: map[string]*pendingRun{}, rejected: map[uint64]int64{}}
	}
	s.seedUnfinished(&stored)
	return s, nil
}

// seedUnfinished makes the scan look for the events of the unfinished runs that the jobs' states list. It would
// otherwise stop before it reaches those of a run that has waited or run for days.
func (s *runScan) seedUnfinished(states *states.Set) {
	onlyRunning := slices.Equal(s.f.States, []run.State{run.StateStarted})
	for p, shard := range s.shards {
		shard.seeded = onlyRunning && states.Complete[p]
	}
	for name, st := range states.Jobs {
		shard := s.shards[topic.Partition(name, s.t.Shards)]
		for _, r := range health.Unfinished(&st) {
			wanted := r.State == run.StateStarted || s.f.AllUnstarted()
			if shard != nil && wanted {
				shard.pending[string(r.ID)] = &pendingRun{due: r.Due}
			}
		}
	}
}

// run reads the events backwards, step by step, until no earlier one can change the answer, and returns the list of runs.
func (s *runScan) run(ctx context.Context) (List, error) {
	cl, err := s.t.Kafka.Client()
	if err != nil {
		return List{}, err
	}
	defer cl.Close()
	var step []peeked
	collect := s.t.Counted(s.t.Names.Events(), func(r *kgo.Record) error {
		shard := s.shards[r.Partition]
		shard.reached = instant.Latest(shard.reached, r.Timestamp)
		head, err := topic.PeekEvent(r.Value)
		if err == nil && len(head.Run) > 0 && s.wantsJob(head.Job) {
			step = append(step, peeked{head, r.Value, r.Offset, shard})
		}
		return nil
	})
	for {
		part, err := s.nextStep(ctx)
		if err != nil {
			return List{}, err
		}
		if len(part.From) == 0 {
			break
		}
		if _, err := fetch.ReadRange(ctx, cl, s.t.Names.Events(), part, collect); err != nil {
			return List{}, err
		}
		for i := range slices.Backward(step) {
			s.take(&step[i])
		}
		for p := range part.From {
			s.sweep(s.shards[p])
		}
		step = slices.Delete(step, 0, len(step))
	}
	list := s.found.List()
	list.Known = s.known
	return list, nil
}

// nextStep returns the offsets to read next, from the shards that have not gone as far back in time as
// the others. If each shard were read to its end by itself, the first would have to supply the whole
// answer. It finishes and removes the shards that have nothing left.
func (s *runScan) nextStep(ctx context.Context) (fetch.Range, error) {
	part, room := fetch.Range{From: map[int32]int64{}, Until: map[int32]int64{}}, int64(maxStep)
	latestFirst := func(a, b *shardScan) int { return cmp.Or(cmp.Compare(a.step, b.step), b.reached.Compare(a.reached)) }
	for _, shard := range slices.SortedFunc(maps.Values(s.shards), latestFirst) {
		if shard.step > room {
			break
		}
		floor, err := s.floorOf(ctx, shard)
		if err != nil {
			return part, err
		}
		if shard.unread <= floor {
			for _, p := range shard.pending {
				s.complete(p)
			}
			delete(s.shards, shard.partition)
			continue
		}
		from := max(floor, shard.unread-shard.step)
		part.From[shard.partition], part.Until[shard.partition] = from, shard.unread
		room -= shard.unread - from
		shard.unread, shard.step, shard.reached = from, min(4*shard.step, maxStep), time.Time{}
	}
	return part, nil
}

// floorOf returns the offset down to which a shard must be read, as far as is known now: far enough for any run that
// can still enter the list, and for the first events of the runs that were already found.
func (s *runScan) floorOf(ctx context.Context, shard *shardScan) (int64, error) {
	since := s.f.Since.Add(-reportMargin)
	if s.known {
		since = instant.Latest(since, eventsBegin(instant.Latest(s.found.EarliestDue(), s.expected.EarliestDue())))
	}
	offset, err := s.offsetAt(ctx, shard, since)
	if s.known && shard.seeded {
		offset = shard.unread
	}
	shard.searchFrom = max(shard.searchFrom, offset)
	if err != nil || shard.unread > shard.searchFrom {
		return shard.searchFrom, err
	}
	var oldest time.Time
	for _, p := range shard.pending {
		isOlder := oldest.IsZero() || p.due.Before(oldest)
		if isOlder && !p.due.IsZero() && !s.rulesOut(p.due) {
			oldest = p.due
		}
	}
	if oldest.IsZero() {
		return shard.unread, nil
	}
	return s.offsetAt(ctx, shard, eventsBegin(oldest))
}

// eventsBegin returns a time before the first event of any run with that due time. It is rounded to a
// minute, so that shards and steps can share one look-up of its offsets.
func eventsBegin(due time.Time) time.Time {
	return due.UTC().Add(-scan.BeforeDue).Truncate(time.Minute)
}

// offsetAt returns the offset of a shard's first event that was written since a time.
// It asks Kafka once for each time, for all shards together.
func (s *runScan) offsetAt(ctx context.Context, shard *shardScan, at time.Time) (offset int64, err error) {
	if s.offsets[at] == nil {
		s.offsets[at], err = s.t.OffsetsAt(ctx, s.t.Names.Events(), slices.Collect(maps.Keys(s.shards)), at)
	}
	return s.offsets[at][shard.partition], err
}

// wantsJob reports whether the filter selects the runs of a job. It remembers the answers,
// because it is asked for every event and matching patterns is slow.
func (s *runScan) wantsJob(name []byte) bool {
	wanted, seen := s.jobs[string(name)]
	if !seen {
		wanted = s.found.WantsJob(string(name))
		s.jobs[string(name)] = wanted
	}
	return wanted
}

// rulesOut reports whether no run with this due time can enter the list any more, so that its events need not
// be kept. A zero time rules out nothing, because not every event has a due time.
func (s *runScan) rulesOut(due time.Time) bool {
	wanted := s.expected.WantsDue(due) && s.found.WantsDue(due)
	return s.known && !wanted && !due.IsZero()
}

// take adds the next event, going backwards, to the records of its run. Once it has a finished run's last dispatch, it
// decides whether the run is wanted, and otherwise forgets it and ignores its earlier events.
func (s *runScan) take(e *peeked) {
	shard := e.shard
	p := shard.pending[string(e.Run)]
	if p == nil {
		if e.offset < shard.searchFrom || s.rulesOut(e.Due) {
			return
		}
		if _, rejected := shard.rejected[maphash.Bytes(s.seed, e.Run)]; rejected {
			return
		}
		p = &pendingRun{records: make([][]byte, 0, 4)}
		shard.pending[string(e.Run)] = p
	}
	p.prepend(e)
	if p.wanted || !p.reported || !e.Is(run.EventEnqueued) {
		return
	}
	p.wanted = s.mayWant(p, e.Fence) && s.wants(p.fold())
	if !p.wanted {
		delete(shard.pending, string(e.Run))
		shard.rejected[maphash.Bytes(s.seed, e.Run)] = p.due.Unix()
	}
}

// mayWant reports from the bytes of a run's records whether it can match the filter, so that most runs need not be
// decoded. fence is that of the run's last dispatch, which is its earliest record so far.
func (s *runScan) mayWant(p *pendingRun, fence int64) bool {
	if !s.known {
		return true
	}
	f := s.f
	succeeded := fence != 0 && p.successFence == fence
	wantsOtherCode := f.ExitCode.Int() != 0
	wantsSuccess := f.WantsState(run.StateSucceeded) && !wantsOtherCode
	if succeeded && !wantsSuccess {
		return false
	}
	hostMatches := f.Host == AllHosts || p.mayContain(f.Host)
	return hostMatches && p.mayContain(f.Cluster) && p.mayContain(f.Worker) && p.mayContain(f.TimerKey) && p.mayContain(string(f.Trigger))
}

// wants reports whether a run matches the filter, judged by its events from the last dispatch on. Earlier ones do not change
// what a filter looks at. A wanted run counts towards the limit at once, which rules out older ones.
func (s *runScan) wants(r *ledger.Run) bool {
	if r == nil {
		return false
	}
	s.known = s.known || s.found.Covers(r)
	wanted := s.expected.Wants(r)
	if wanted && s.f.Limit > 0 {
		s.expected.Add(r)
	}
	return wanted
}

// sweep frees memory after a step through a shard. It moves the runs that can have no earlier events
// to the result, and forgets those that newer runs have pushed off the list.
func (s *runScan) sweep(shard *shardScan) {
	if shard.reached.IsZero() {
		return // the step had no records
	}
	wholeAfter := shard.reached.Add(scan.BeforeDue)
	for id, p := range shard.pending {
		switch {
		case s.rulesOut(p.due):
			delete(shard.pending, id)
		case p.due.After(wholeAfter):
			s.complete(p)
			delete(shard.pending, id)
		}
	}
	second := wholeAfter.Unix()
	maps.DeleteFunc(shard.rejected, func(_ uint64, due int64) bool { return due > second })
}

// complete folds a run whose events have all been read, and adds it to the result if the filter selects it.
func (s *runScan) complete(p *pendingRun) {
	if r := p.fold(); r != nil {
		s.known = s.known || s.found.Covers(r)
		s.found.Add(r)
	}
}

// prepend keeps a copy of an event that is earlier than those which the run has so far. It notes from the
// event's head and bytes whether the run has ended, and whether with a success.
func (p *pendingRun) prepend(e *peeked) {
	finished := e.Is(run.EventFinished)
	if finished && len(p.records) == 0 && bytes.Contains(e.value, []byte(`"outcome":{"state":"succeeded","exit_code":0,`)) {
		p.successFence = e.Fence
	}
	if !e.Due.IsZero() {
		p.due = e.Due
	}
	p.reported = p.reported || finished || e.Is(run.EventEnded)
	p.records, p.folded = append(p.records, bytes.Clone(e.value)), nil // the original would keep its whole batch in memory
}

// mayContain reports whether a text, such as the name of a worker, may occur in one of the
// run's encoded events. If not, the run cannot match a filter for it.
func (p *pendingRun) mayContain(text string) bool {
	return slices.ContainsFunc(p.records, func(value []byte) bool { return topic.MayContain(value, text) })
}

// fold decodes the events that were kept so far, and returns the run that they describe, or nil if
// none is readable. The result is reused until another event is added.
func (p *pendingRun) fold() *ledger.Run {
	if p.folded != nil {
		return p.folded
	}
	l, id := ledger.New(ledger.Options{}), run.ID("")
	for _, value := range slices.Backward(p.records) {
		if e, err := topic.DecodeEvent(value); err == nil {
			l.Fold(e)
			id = e.Run
		}
	}
	if r, ok := l.Run(id); ok {
		p.folded = &r
	}
	return p.folded
}
