package store

import (
	"encoding/binary"
	"encoding/hex"
	"time"
	"uuid"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// packedState is the JobState of an idle job in about a tenth of its memory. It never leaves
// this process. Without it, a scheduler with a million jobs peaks at 1,050 MB instead of 590,
// before any of them has run; the goal is 750 (the part startup of test/bench).
type packedState string

// pack returns the packed form of st, which must not be busy. pack_gen.go follows from the tags of its fields.
func pack(st *jobstate.JobState) packedState {
	p := packer{make([]byte, 0, 64)}
	p.packJobState(st)
	return packedState(p.b)
}

// unpack returns the state of the job with that name.
func (packed packedState) unpack(name string) *jobstate.JobState {
	u, st := unpacker{b: []byte(packed)}, &jobstate.JobState{Job: name}
	u.unpackJobState(st)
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

func (p *packer) bits(set uint64) { p.b = binary.AppendUvarint(p.b, set) }

func (p *packer) duration(d time.Duration) { p.int(d.Milliseconds()) } // as in records

func (p *packer) bool(v bool) {
	if v {
		p.b = append(p.b, 1)
	} else {
		p.b = append(p.b, 0)
	}
}

func (p *packer) text(s string) {
	p.int(int64(len(s)))
	p.b = append(p.b, s...)
}

// time packs an instant without its zone.
func (p *packer) time(t time.Time) {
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

func (u *unpacker) bits() uint64 {
	set, n := binary.Uvarint(u.b)
	u.b = u.b[n:]
	return set
}

func (u *unpacker) duration() time.Duration { return time.Duration(u.int()) * time.Millisecond }

// unpackList returns a list of the packed length. It has room for the result of the run for which the job is unpacked.
func unpackList[T any](u *unpacker) []T {
	n := u.int()
	return make([]T, n, n+1)
}

func (u *unpacker) byte() byte {
	b := u.b[0]
	u.b = u.b[1:]
	return b
}

func (u *unpacker) bool() bool { return u.byte() == 1 }

func (u *unpacker) take(n int64) []byte {
	b := u.b[:n]
	u.b = u.b[n:]
	return b
}

func (u *unpacker) text() string { return string(u.take(u.int())) }

func (u *unpacker) time() time.Time {
	nanos := u.int()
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
