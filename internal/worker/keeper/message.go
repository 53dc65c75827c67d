package keeper

import (
	"encoding/binary"
	"errors"
	"syscall"
	"time"
)

// kind is the first byte of a frame.
type kind byte

const (
	kindStart kind = iota + 1
	kindTerminate
	kindKill
	kindHello
	kindStarted
	kindEnded
	kindInherit
	kindOnDeath
	kindSignalled
	kindDeadline
)

// errGarbled says that a frame is malformed. Both sides are the same program, so only
// a bug or broken memory can cause it.
var errGarbled = errors.New("a message between worker and keeper is garbled")

// maxGroups is the number of v1 cgroups in which a command can start: one for each
// controller that limits it.
const maxGroups = 3

// startMessage asks to start a command. Its descriptors travel with it: stdin, stdout,
// stderr and, if inCgroup is set, the directory of its cgroup.
type startMessage struct {
	id         uint64
	file, dir  string
	args, env  []string
	credential *syscall.Credential
	inCgroup   bool
	groups     int // how many v1 cgroups follow
	sealed     bool
	ending     Ending
}

// inheritMessage holds the arguments of Inherit.
type inheritMessage struct {
	cgroups, folderPrefixes []string
}

// deathMessage is the worker's death message; empty if there is none.
type deathMessage []byte

// orderMessage is a worker's order about a running command.
type orderMessage struct {
	kind kind // kindTerminate, kindKill or kindDeadline
	id   uint64
	in   time.Duration // until the deadline
}

// helloMessage is the first message of a keeper.
type helloMessage struct {
	problem string // why it cannot be a keeper; empty if it is one
}

// startedMessage answers a startMessage.
type startedMessage struct {
	id    uint64
	errno syscall.Errno // why there is no process; 0 if there is
	pid   int
	at    time.Time
}

// endedMessage says that nothing is left of a command's tree.
type endedMessage struct {
	id  uint64
	end End
}

// fileCount returns how many descriptors come with the message.
func (m startMessage) fileCount() int {
	if m.inCgroup {
		return 4 + m.groups
	}
	return 3 + m.groups
}

func (m startMessage) encode() []byte {
	w := writer{}
	w.kind(kindStart)
	w.number(m.id)
	w.text(m.file)
	w.text(m.dir)
	w.texts(m.args)
	w.texts(m.env)
	w.flag(m.inCgroup)
	w.number(uint64(m.groups))
	w.flag(m.sealed)
	w.number(uint64(m.ending.StopSignal))
	w.flag(m.ending.KeepDaemons)
	w.number(uint64(m.ending.Wait))
	w.number(uint64(m.ending.Grace))
	w.text(m.ending.Cgroup)
	w.flag(m.credential != nil)
	if c := m.credential; c != nil {
		w.number(uint64(c.Uid))
		w.number(uint64(c.Gid))
		w.number(uint64(len(c.Groups)))
		for _, g := range c.Groups {
			w.number(uint64(g))
		}
	}
	return w.frame()
}

func decodeStart(r *reader) (startMessage, error) {
	m := startMessage{id: r.number(), file: r.text(), dir: r.text(), args: r.texts(), env: r.texts(), inCgroup: r.flag()}
	m.groups, m.sealed = int(r.number()), r.flag()
	m.ending = Ending{
		StopSignal: syscall.Signal(r.number()), KeepDaemons: r.flag(),
		Wait: time.Duration(r.number()), Grace: time.Duration(r.number()), Cgroup: r.text(),
	}
	if m.groups > maxGroups {
		return m, errGarbled
	}
	if r.flag() {
		m.credential = &syscall.Credential{Uid: uint32(r.number()), Gid: uint32(r.number())}
		for n := r.count(); n > 0; n-- {
			m.credential.Groups = append(m.credential.Groups, uint32(r.number()))
		}
	}
	return m, r.finish()
}

func (m inheritMessage) encode() []byte {
	w := writer{}
	w.kind(kindInherit)
	w.texts(m.cgroups)
	w.texts(m.folderPrefixes)
	return w.frame()
}

func (m deathMessage) encode() []byte {
	w := writer{}
	w.kind(kindOnDeath)
	w.text(string(m))
	return w.frame()
}

func (m orderMessage) encode() []byte {
	w := writer{}
	w.kind(m.kind)
	w.number(m.id)
	if m.kind == kindDeadline {
		w.number(uint64(m.in))
	}
	return w.frame()
}

func (m helloMessage) encode() []byte {
	w := writer{}
	w.kind(kindHello)
	w.text(m.problem)
	return w.frame()
}

func (m startedMessage) encode() []byte {
	w := writer{}
	w.kind(kindStarted)
	w.number(m.id)
	w.number(uint64(m.errno))
	w.number(uint64(m.pid))
	w.number(uint64(m.at.UnixNano()))
	return w.frame()
}

func decodeStarted(r *reader) (startedMessage, error) {
	m := startedMessage{id: r.number(), errno: syscall.Errno(r.number()), pid: int(r.number())}
	m.at = time.Unix(0, int64(r.number()))
	return m, r.finish()
}

func (m endedMessage) encode() []byte {
	w := writer{}
	w.kind(kindEnded)
	w.number(m.id)
	w.number(uint64(m.end.Status))
	w.flag(m.end.Stopped)
	w.number(uint64(m.end.CPU))
	w.number(uint64(m.end.PeakBytes))
	w.number(uint64(m.end.Left))
	w.text(m.end.Killed)
	w.text(m.end.Daemons)
	w.number(uint64(len(m.end.Released)))
	for _, d := range m.end.Released {
		w.number(uint64(d.PID))
		w.number(uint64(d.Born))
	}
	return w.frame()
}

func decodeEnded(r *reader) (endedMessage, error) {
	m := endedMessage{id: r.number()}
	m.end = End{
		Status: syscall.WaitStatus(r.number()), Stopped: r.flag(),
		CPU: time.Duration(r.number()), PeakBytes: int64(r.number()), Left: int(r.number()), Killed: r.text(), Daemons: r.text(),
	}
	for n := r.count(); n > 0; n-- {
		m.end.Released = append(m.end.Released, Daemon{PID: int(r.number()), Born: int64(r.number())})
	}
	return m, r.finish()
}

// writer builds a frame. Numbers are varints. Texts are preceded by their length and
// may hold any bytes, as arguments do.
type writer struct{ buf []byte }

// lengthBytes is the size of the length that precedes a frame.
const lengthBytes = 4

func (w *writer) kind(k kind) { w.buf = append(make([]byte, lengthBytes, 1<<10), byte(k)) }

func (w *writer) number(n uint64) { w.buf = binary.AppendUvarint(w.buf, n) }

func (w *writer) flag(set bool) {
	if set {
		w.number(1)
	} else {
		w.number(0)
	}
}

func (w *writer) text(s string) {
	w.number(uint64(len(s)))
	w.buf = append(w.buf, s...)
}

func (w *writer) texts(list []string) {
	w.number(uint64(len(list)))
	for _, s := range list {
		w.text(s)
	}
}

// frame returns the finished frame, preceded by its length.
func (w *writer) frame() []byte {
	binary.LittleEndian.PutUint32(w.buf, uint32(len(w.buf)-lengthBytes))
	return w.buf
}

// reader reads the fields of a frame, which follow its kind. After the first missing
// field it returns zero values, and finish returns an error.
type reader struct {
	rest []byte
	bad  bool
}

func (r *reader) number() uint64 {
	n, used := binary.Uvarint(r.rest)
	if used <= 0 {
		r.bad, r.rest = true, nil
		return 0
	}
	r.rest = r.rest[used:]
	return n
}

func (r *reader) flag() bool { return r.number() == 1 }

// count reads how many elements follow. There are never more of them than bytes.
func (r *reader) count() int {
	n := r.number()
	if n > uint64(len(r.rest)) {
		r.bad, r.rest = true, nil
		return 0
	}
	return int(n)
}

func (r *reader) text() string {
	n := r.count()
	s := string(r.rest[:n])
	r.rest = r.rest[n:]
	return s
}

func (r *reader) texts() []string {
	list := make([]string, r.count())
	for i := range list {
		list[i] = r.text()
	}
	return list
}

func (r *reader) finish() error {
	if r.bad || len(r.rest) > 0 {
		return errGarbled
	}
	return nil
}
