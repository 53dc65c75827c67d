package store

import (
	"encoding/binary"
	"encoding/hex"
	"time"

	"github.com/google/uuid"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// packedState is the JobState of an idle job in about a tenth of its memory. It never leaves
// this process. Without it, a scheduler with a million jobs peaks at 1,050 MB instead of 590,
// before any of them has run; the goal is 750 (the part startup of test/bench).
type packedState string

// pack returns the packed form of st. The state of an idle job has none of the fields that
// are left out.
func pack(st *jobstate.JobState) packedState {
	p := packer{make([]byte, 0, 64)}
	p.int(int64(st.V))
	p.hex(st.Version)
	p.time(st.Through)
	p.bool(st.Paused)
	p.int(st.Fence)
	p.int(st.Step)
	p.int(st.Read)
	p.time(st.Floor)
	p.time(st.Rescheduled)
	p.clock(&st.Clock)
	p.int(int64(len(st.Recent)))
	for _, r := range st.Recent {
		p.id(r.ID)
		p.time(r.Due)
		p.state(r.State)
		p.int(int64(r.Attempts))
		p.flags(r.OtherParams, r.Repeat)
		p.time(r.EndedAt)
		p.int(r.Took.Milliseconds())
	}
	p.health(st)
	p.texts(st.Requests)
	p.int(int64(len(st.Seen)))
	for _, r := range st.Seen {
		p.text(r.ID)
		p.int(r.At)
	}
	return packedState(p.b)
}

// unpack returns the state of the job with that name.
func (packed packedState) unpack(name string) *jobstate.JobState {
	u := unpacker{b: []byte(packed)}
	st := &jobstate.JobState{V: int(u.int()), Job: name, Version: u.hex(), Through: u.time(), Paused: u.bool(), Fence: u.int()}
	st.Step, st.Read = u.int(), u.int()
	st.Floor, st.Rescheduled = u.time(), u.time()
	st.Clock = u.clock()
	if n := u.int(); n > 0 {
		st.Recent = make([]jobstate.Summary, n, max(n+1, 4))
		for i := range st.Recent {
			r := &st.Recent[i]
			r.ID, r.Due, r.State, r.Attempts = u.id(), u.time(), u.state(), int(u.int())
			u.flags(&r.OtherParams, &r.Repeat)
			r.EndedAt, r.Took = u.time(), time.Duration(u.int())*time.Millisecond
		}
	}
	u.health(st)
	st.Requests = u.texts()
	if n := u.int(); n > 0 {
		st.Seen = make([]jobstate.Seen, n)
		for i := range st.Seen {
			st.Seen[i] = jobstate.Seen{ID: u.text(), At: u.int()}
		}
	}
	return st
}

// finalStates returns the states that are packed as one byte, which is their
// index plus one.
func finalStates() [7]run.State {
	return [...]run.State{
		run.StateSucceeded, run.StateFailed, run.StateTimedOut, run.StateCancelled, run.StateLost, run.StateSkipped, run.StateDead,
	}
}

type packer struct{ b []byte }

func (p *packer) int(i int64) { p.b = binary.AppendVarint(p.b, i) }

func (p *packer) bool(v bool) {
	if v {
		p.b = append(p.b, 1)
	} else {
		p.b = append(p.b, 0)
	}
}

// flags packs up to eight booleans into one byte.
func (p *packer) flags(all ...bool) {
	var bits byte
	for i, set := range all {
		if set {
			bits |= 1 << i
		}
	}
	p.b = append(p.b, bits)
}

func (p *packer) text(s string) {
	p.int(int64(len(s)))
	p.b = append(p.b, s...)
}

func (p *packer) texts(all []string) {
	p.int(int64(len(all)))
	for _, s := range all {
		p.text(s)
	}
}

// time packs an instant without its zone. The zero time takes one byte.
func (p *packer) time(t time.Time) {
	if t.IsZero() {
		p.int(-1)
		return
	}
	p.int(int64(t.Nanosecond()))
	p.int(t.Unix())
}

// hex packs a version. For hexadecimal text, the length is odd and its half is
// the number of bytes.
func (p *packer) hex(s string) {
	raw, err := hex.DecodeString(s)
	if err != nil || hex.EncodeToString(raw) != s {
		p.int(int64(2 * len(s)))
		p.b = append(p.b, s...)
		return
	}
	p.int(int64(2*len(raw) + 1))
	p.b = append(p.b, raw...)
}

// id packs the ID of a run, which is normally a UUID.
func (p *packer) id(id run.ID) {
	u, err := uuid.Parse(string(id))
	if err != nil || u.String() != string(id) {
		p.bool(false)
		p.text(string(id))
		return
	}
	p.bool(true)
	p.b = append(p.b, u[:]...)
}

func (p *packer) state(s run.State) {
	for i, known := range finalStates() {
		if s == known {
			p.b = append(p.b, byte(i)+1)
			return
		}
	}
	p.b = append(p.b, 0)
	p.text(string(s))
}

// unpacker reads the output of packer.
type unpacker struct{ b []byte }

func (u *unpacker) int() int64 {
	i, n := binary.Varint(u.b)
	u.b = u.b[n:]
	return i
}

func (u *unpacker) byte() byte {
	b := u.b[0]
	u.b = u.b[1:]
	return b
}

func (u *unpacker) bool() bool { return u.byte() == 1 }

func (u *unpacker) flags(all ...*bool) {
	bits := u.byte()
	for i, flag := range all {
		*flag = bits&(1<<i) != 0
	}
}

func (u *unpacker) take(n int64) []byte {
	b := u.b[:n]
	u.b = u.b[n:]
	return b
}

func (u *unpacker) text() string { return string(u.take(u.int())) }

func (u *unpacker) texts() (all []string) {
	for range u.int() {
		all = append(all, u.text())
	}
	return all
}

func (u *unpacker) time() time.Time {
	nanos := u.int()
	if nanos < 0 {
		return time.Time{}
	}
	return time.Unix(u.int(), nanos).UTC()
}

func (u *unpacker) hex() string {
	n := u.int()
	if n%2 == 0 {
		return string(u.take(n / 2))
	}
	return hex.EncodeToString(u.take(n / 2))
}

func (u *unpacker) id() run.ID {
	if !u.bool() {
		return run.ID(u.text())
	}
	return run.ID(uuid.UUID(u.take(16)).String())
}

func (u *unpacker) state() run.State {
	if i := u.byte(); i > 0 {
		return finalStates()[i-1]
	}
	return run.State(u.text())
}

func (p *packer) clock(c *jobstate.Clock) {
	p.bool(c.IsZero())
	if c.IsZero() {
		return
	}
	p.time(c.CaughtUp)
	p.time(c.Jump.From)
	p.time(c.Jump.To)
	p.periods(c.Unstarted)
	p.time(c.Reached)
	p.periods(c.Reopened)
}

func (u *unpacker) clock() jobstate.Clock {
	isZero := u.bool()
	if isZero {
		return jobstate.Clock{}
	}
	return jobstate.Clock{CaughtUp: u.time(), Jump: jobstate.Jump{From: u.time(), To: u.time()}, Unstarted: u.periods(), Reached: u.time(), Reopened: u.periods()}
}

func (p *packer) periods(all []jobstate.Period) {
	p.int(int64(len(all)))
	for _, period := range all {
		p.time(period.From)
		p.time(period.To)
		p.time(period.At)
		p.bool(period.Skipped)
		p.text(string(period.Cause))
	}
}

func (u *unpacker) periods() (all []jobstate.Period) {
	for range u.int() {
		all = append(all, jobstate.Period{From: u.time(), To: u.time(), At: u.time(), Skipped: u.bool(), Cause: jobstate.Cause(u.text())})
	}
	return all
}
