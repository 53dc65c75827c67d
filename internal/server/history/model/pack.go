package model

import (
	"encoding/binary"
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history/schema"
)

// packVersion is the first byte of each body.
const packVersion = 1

// words are stored in bodies as their index, counted from 1. Only append to
// this list.
func words() []string {
	return []string{
		"queued", "claimed", "started", "waiting", "succeeded", "failed", "timed_out", "cancelled", "lost", "skipped", "dead",
		"schedule", "catch_up", "manual", "requeue",
		"enqueued", "recalling", "retrying", "deferred", "withdrawn", "ended", "late_report", "starting", "finished", "returned", "dropped",
		"overlap", "queue_full", "replaced", "paused", "missed", "edited", "deleted", "start_deadline", "no_slot", "draining",
		"out_of_touch", "unconfirmed", "name_taken", "worker_lost", "keeper_lost", "not_held", "oversized", "no_queue", "no_worker",
		"unclaimed", "announced", "not_authorized", "unreadable_state", "attempts_used", "unknown_job", "invalid_job",
		"replay", "backfill", "discarded", "own_full", "backfills_full", "invalid_request", "no_isolation", "machine_lost", "oom", "no_room",
		"never_fits",
	}
}

// Packer encodes and decodes runs. It has an index of words.
type Packer struct {
	words   []string
	numbers map[string]uint64
}

// NewPacker returns a Packer, which is safe for concurrent use.
func NewPacker() *Packer {
	p := &Packer{words: words(), numbers: map[string]uint64{}}
	for i, w := range p.words {
		p.numbers[w] = uint64(i + 1)
	}
	return p
}

// encoder appends to a body. Times are stored relative to base.
type encoder struct {
	*Packer
	b    []byte
	base int64 // seconds since 1970
}

func (w *encoder) count(n uint64) { w.b = binary.AppendUvarint(w.b, n) }

func (w *encoder) number(n int64) { w.b = binary.AppendVarint(w.b, n) }

func (w *encoder) text(s string) {
	w.count(uint64(len(s)))
	w.b = append(w.b, s...)
}

func (w *encoder) word(s string) {
	if n := w.numbers[s]; n > 0 {
		w.count(n)
		return
	}
	w.count(0)
	w.text(s)
}

// instant writes 0 for the zero time, otherwise the nanoseconds plus 1 and the
// seconds.
func (w *encoder) instant(t time.Time) {
	if t.IsZero() {
		w.count(0)
		return
	}
	w.count(uint64(t.Nanosecond()) + 1)
	w.number(t.Unix() - w.base)
}

// Pack returns the body of a run. It omits the ID, job and cluster, which are
// columns of the row, and the output of successful attempts.
func (p *Packer) Pack(r *ledger.Run) []byte {
	w := &encoder{Packer: p, b: make([]byte, 0, 256)}
	w.b = append(w.b, packVersion)
	w.instant(r.Due)
	w.base = r.Due.Unix()
	w.word(string(r.Trigger))
	w.word(string(r.State))
	w.word(r.Reason)
	w.instant(r.EnqueuedAt)
	w.instant(r.EndedAt)
	w.instant(r.NotBefore)
	w.number(int64(r.Hops))
	w.number(r.Fence)
	w.text(r.Version)
	w.text(r.Backfill)
	w.instant(r.DiscardedAt)
	w.count(uint64(len(r.EnvNames)))
	for _, name := range r.EnvNames {
		w.text(name)
	}
	w.count(uint64(len(r.Attempts)))
	for i := range r.Attempts {
		w.attempt(&r.Attempts[i])
	}
	w.count(uint64(len(r.Notes)))
	for i := range r.Notes {
		w.note(&r.Notes[i])
	}
	w.number(int64(r.NotesCut))
	end := len(w.b) // earlier releases stop reading here
	w.extras(r)
	if len(w.b) == end+1 { // there is none of these
		return w.b[:end]
	}
	return w.b
}

// extras writes the original, and then the rare fields of a run, each after a tag. With n
// attempts, the tag i is the status of attempt i, n+i its line of stderr, and 2n+i what it says
// about a retry. The tag 3n is a parameter, and 3n+1 what concerns needs (pack_needs.go).
func (w *encoder) extras(r *ledger.Run) {
	w.text(string(r.Original))
	n := len(r.Attempts)
	for i, a := range r.Attempts {
		o := a.Outcome
		if o == nil {
			continue
		}
		if o.Status != "" {
			w.count(uint64(i))
			w.text(o.Status)
		}
		if o.StderrLine != "" {
			w.count(uint64(n + i))
			w.text(o.StderrLine)
		}
		if o.Permanent || o.RetryAfter != 0 {
			w.count(uint64(2*n + i))
			w.flag(o.Permanent)
			w.number(int64(o.RetryAfter))
		}
	}
	if text := packNeeds(r); text != "" {
		w.count(uint64(3*n + 1))
		w.text(text)
	}
	if len(r.Params) == 0 {
		return
	}
	for _, name := range slices.Sorted(maps.Keys(r.Params)) {
		w.count(uint64(3 * n))
		w.text(name)
		w.text(r.Params[name])
	}
}

func (w *encoder) flag(set bool) {
	if set {
		w.count(1)
	} else {
		w.count(0)
	}
}

func (w *encoder) attempt(a *ledger.Attempt) {
	w.number(int64(a.Number))
	w.number(a.Fence)
	w.word(string(a.State))
	w.text(a.Worker)
	w.instant(a.EnqueuedAt)
	w.instant(a.NotBefore)
	w.instant(a.ClaimedAt)
	w.instant(a.StartedAt)
	if a.Outcome == nil {
		w.count(0)
		return
	}
	w.count(1)
	w.outcome(a.Outcome)
}

func (w *encoder) outcome(o *run.Outcome) {
	w.word(string(o.State))
	w.number(int64(o.ExitCode))
	w.text(o.Signal)
	w.text(o.StartFailure)
	w.word(o.Reason)
	w.instant(o.StartedAt)
	w.instant(o.EndedAt)
	w.number(int64(o.CPUTime))
	w.number(o.PeakMemoryBytes)
	w.number(o.OutputBytes)
	w.number(o.OutputCutBytes)
	if o.State == run.StateSucceeded {
		w.text("")
	} else {
		w.text(o.Tail)
	}
}

func (w *encoder) note(n *ledger.Note) {
	w.instant(n.At)
	w.word(string(n.Type))
	w.number(int64(n.Attempt))
	w.text(n.By)
	w.word(n.Reason)
}

// decoder decodes a body. After the first error it returns zeros.
type decoder struct {
	*Packer
	b    []byte
	base int64
	bad  bool
}

func (r *decoder) fail() { r.bad, r.b = true, nil }

func (r *decoder) count() uint64 {
	n, size := binary.Uvarint(r.b)
	if size <= 0 {
		r.fail()
		return 0
	}
	r.b = r.b[size:]
	return n
}

func (r *decoder) number() int64 {
	n, size := binary.Varint(r.b)
	if size <= 0 {
		r.fail()
		return 0
	}
	r.b = r.b[size:]
	return n
}

// length reads the number of items that take at least one byte each.
func (r *decoder) length() int {
	n := r.count()
	if n > uint64(len(r.b)) {
		r.fail()
		return 0
	}
	return int(n)
}

func (r *decoder) text() string {
	n := r.length()
	s := string(r.b[:n])
	r.b = r.b[n:]
	return s
}

func (r *decoder) word() string {
	n := r.count()
	switch {
	case n == 0:
		return r.text()
	case n > uint64(len(r.words)):
		r.fail()
		return ""
	}
	return r.words[n-1]
}

func (r *decoder) instant() time.Time {
	n := r.count()
	if n == 0 || n > 1e9 {
		return time.Time{}
	}
	return time.Unix(r.base+r.number(), int64(n-1)).UTC()
}

// Unpack decodes the body of a run into r, which must already have its ID, job
// and cluster.
func (p *Packer) Unpack(body []byte, r *ledger.Run) error {
	if len(body) == 0 || body[0] != packVersion {
		return schema.ErrBadBody
	}
	d := &decoder{Packer: p, b: body[1:]}
	r.Due = d.instant()
	d.base = r.Due.Unix()
	r.Trigger = run.Trigger(d.word())
	r.State = run.State(d.word())
	r.Reason = d.word()
	r.EnqueuedAt, r.EndedAt, r.NotBefore = d.instant(), d.instant(), d.instant()
	r.Hops = int(d.number())
	r.Fence = d.number()
	r.Version, r.Backfill, r.DiscardedAt = d.text(), d.text(), d.instant()
	r.EnvNames, r.Attempts, r.Notes = nil, nil, nil
	for range d.length() {
		r.EnvNames = append(r.EnvNames, d.text())
	}
	for range d.length() {
		r.Attempts = append(r.Attempts, d.attempt())
	}
	for range d.length() {
		r.Notes = append(r.Notes, d.note())
	}
	r.NotesCut, r.Original, r.Params = int(d.number()), "", nil
	r.Needs, r.NeedsUntil, r.Marked, r.OtherParams = nil, time.Time{}, nil, false
	r.MissedBy, r.Orphaned = "", false
	if len(d.b) > 0 {
		d.extras(r)
	}
	if d.bad {
		return schema.ErrBadBody
	}
	return nil
}

// extras reads what encoder.extras has written.
func (r *decoder) extras(into *ledger.Run) {
	into.Original = run.ID(r.text())
	for len(r.b) > 0 {
		tag, n := r.count(), uint64(len(into.Attempts))
		switch {
		case tag == 3*n:
			if into.Params == nil {
				into.Params = map[string]string{}
			}
			name := r.text()
			into.Params[name] = r.text()
		case tag == 3*n+1:
			if !unpackNeeds(r.text(), into) {
				r.fail()
			}
		case tag > 3*n || into.Attempts[tag%n].Outcome == nil:
			r.fail()
		case tag < n:
			into.Attempts[tag].Outcome.Status = r.text()
		case tag < 2*n:
			into.Attempts[tag%n].Outcome.StderrLine = r.text()
		default:
			o := into.Attempts[tag%n].Outcome
			o.Permanent, o.RetryAfter = r.count() == 1, time.Duration(r.number())
		}
	}
}

func (r *decoder) attempt() ledger.Attempt {
	a := ledger.Attempt{
		Number: int(r.number()), Fence: r.number(), State: run.State(r.word()), Worker: r.text(),
		EnqueuedAt: r.instant(), NotBefore: r.instant(), ClaimedAt: r.instant(), StartedAt: r.instant(),
	}
	if r.count() == 1 {
		a.Outcome = r.outcome()
	}
	return a
}

func (r *decoder) outcome() *run.Outcome {
	return &run.Outcome{
		State: run.State(r.word()), ExitCode: int(r.number()), Signal: r.text(), StartFailure: r.text(), Reason: r.word(),
		StartedAt: r.instant(), EndedAt: r.instant(), CPUTime: time.Duration(r.number()), PeakMemoryBytes: r.number(),
		OutputBytes: r.number(), OutputCutBytes: r.number(), Tail: r.text(),
	}
}

func (r *decoder) note() ledger.Note {
	return ledger.Note{
		At: r.instant(), Type: run.EventType(r.word()), Attempt: int(r.number()), By: r.text(), Reason: r.word(),
	}
}

// PackStrip encodes the strip of a job.
func PackStrip(strip []StripRun) []byte {
	w := &encoder{Packer: &Packer{}, b: make([]byte, 0, 40*len(strip)+2)}
	w.b = append(w.b, packVersion)
	w.count(uint64(len(strip)))
	for i := range strip {
		r := &strip[i]
		k := KeyOf(r.ID)
		w.text(k.Text)
		if k.Text == "" {
			w.b = append(w.b, k.Uuid[:]...)
		}
		w.number(Micros(r.Due))
		if n, ok := StateColumn(r.State).(int64); ok {
			w.count(uint64(n))
		} else {
			w.count(0)
			w.text(string(r.State))
		}
		w.number(r.Duration.Microseconds())
		w.number(r.Lateness.Microseconds())
	}
	return w.b
}

// UnpackStrip decodes the strip of a job.
func UnpackStrip(body []byte) ([]StripRun, error) {
	if len(body) == 0 || body[0] != packVersion {
		return nil, schema.ErrBadBody
	}
	d := &decoder{b: body[1:]}
	runs := d.length()
	strip := make([]StripRun, 0, min(runs, StripRuns))
	for range runs {
		r := StripRun{ID: d.id(), Due: Instant(d.number())}
		if n := d.count(); n == 0 {
			r.State = run.State(d.text())
		} else {
			r.State = StateOf(int64(min(n, 1<<20)))
		}
		r.Duration = time.Duration(d.number()) * time.Microsecond
		r.Lateness = time.Duration(d.number()) * time.Microsecond
		strip = append(strip, r)
	}
	if d.bad {
		return nil, schema.ErrBadBody
	}
	return strip, nil
}

func (r *decoder) id() run.ID {
	if text := r.text(); text != "" {
		return run.ID(text)
	}
	var k Key
	if len(r.b) < len(k.Uuid) {
		r.fail()
		return ""
	}
	r.b = r.b[copy(k.Uuid[:], r.b):]
	return k.ID()
}

// PackSkip returns the body of a skip, without its job.
func (p *Packer) PackSkip(s *ledger.Skip) []byte {
	w := &encoder{Packer: p, b: make([]byte, 0, 64)}
	w.b = append(w.b, packVersion)
	w.instant(s.Due)
	w.base = s.Due.Unix()
	w.instant(s.Through)
	w.number(int64(s.Count))
	w.word(s.Reason)
	w.instant(s.At)
	w.text(s.By)
	if s.MissedBy != "" { // earlier releases stop reading before it
		w.text(string(s.MissedBy))
	}
	return w.b
}

// UnpackSkip decodes the body of a skip.
func (p *Packer) UnpackSkip(body []byte, s *ledger.Skip) error {
	if len(body) == 0 || body[0] != packVersion {
		return schema.ErrBadBody
	}
	d := &decoder{Packer: p, b: body[1:]}
	s.Due = d.instant()
	d.base = s.Due.Unix()
	s.Through = d.instant()
	s.Count = int(d.number())
	s.Reason, s.At, s.By = d.word(), d.instant(), d.text()
	if len(d.b) > 0 {
		s.MissedBy = run.MissedBy(d.text())
	}
	if d.bad {
		return schema.ErrBadBody
	}
	return nil
}
