package ingest

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// queueLength is how many changes or output records a listener may lag
	// behind before it is closed.
	queueLength = 256
	// ringLength and ringBytes limit the latest changes that are kept for
	// listeners that reconnect.
	ringLength = 10_000
	ringBytes  = 32 << 20
	// pendingMost is how many output records may arrive while the earlier ones
	// are read from the history.
	pendingMost = 10_000
)

// Filter selects the changes that a listener gets. A zero field selects all.
type Filter struct {
	Kinds   []history.Kind // empty: all except members and output
	Job     string
	Cluster string
	Run     run.ID
	// Deletions asks for a Resync when the output of any run is deleted.
	Deletions bool
}

func (f *Filter) matches(c *history.Change) bool {
	if len(f.Kinds) == 0 && !resumable(c.Kind) || len(f.Kinds) > 0 && !slices.Contains(f.Kinds, c.Kind) {
		return false
	}
	return (f.Job == "" || f.Job == c.Job) && (f.Cluster == "" || f.Cluster == c.Cluster) &&
		(f.Run == "" || f.Run == c.Run)
}

// resumable reports whether changes of a kind are kept for listeners that
// reconnect. This is not necessary for members, whose next heartbeat comes soon, and
// for output, which Live provides.
func resumable(k history.Kind) bool { return k != history.KindMember && k != history.KindOutput }

// Event is a change. All listeners share it, so it must not be modified.
type Event struct {
	// ID is where to continue after this event, on any server. It may be empty.
	ID     string
	Change *history.Change
	// Resync says that changes were missed. The listener must read the current
	// state from the history again.
	Resync bool
}

// Listener receives the changes that its filter selects.
type Listener struct {
	t      *Ingester
	filter Filter
	c      chan Event
	resync bool
	behind bool
	closed bool
}

// Listen returns a listener. If after is the ID of an earlier event, the
// listener gets all changes since then, otherwise the changes from now on. It
// may get a change twice. Changes describe the current state, not what
// happened.
func (t *Ingester) Listen(f Filter, after string) *Listener {
	t.mu.Lock()
	defer t.mu.Unlock()
	var missed []Event
	anew := false
	if after != "" {
		missed, anew = t.since(&f, after)
	}
	return t.listen(f, missed, anew)
}

// Sequence returns the number of the latest change. It only means something to this
// process.
func (t *Ingester) Sequence() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	return t.turn
}

// ListenFrom is like Listen, for the changes after a Sequence.
func (t *Ingester) ListenFrom(f Filter, turn int64) *Listener {
	t.mu.Lock()
	defer t.mu.Unlock()
	count := t.turn - turn
	if count < 0 || count > int64(len(t.ring)) {
		return t.listen(f, nil, true)
	}
	var missed []Event
	for _, c := range t.ring[int64(len(t.ring))-count:] {
		if f.matches(c) {
			missed = append(missed, Event{Change: c})
		}
	}
	return t.listen(f, missed, false)
}

// listen returns a listener that gets the missed changes first.
func (t *Ingester) listen(f Filter, missed []Event, anew bool) *Listener {
	l := &Listener{t: t, filter: f, resync: anew}
	l.c = make(chan Event, len(missed)+queueLength)
	for _, e := range missed {
		l.c <- e
	}
	if t.over {
		l.closed = true
		close(l.c)
		return l
	}
	t.listeners[l] = true
	return l
}

// Resync reports whether changes since the ID passed to Listen were missed. The
// listener must then read the current state from the history again.
func (l *Listener) Resync() bool { return l.resync }

// C returns the channel of events. It is closed when the listener is closed,
// the ingester has ended, or the listener was too slow.
func (l *Listener) C() <-chan Event { return l.c }

// Behind reports, after C is closed, whether the listener was too slow. It may
// call Listen again with the last ID that it got.
func (l *Listener) Behind() bool {
	l.t.mu.Lock()
	defer l.t.mu.Unlock()
	return l.behind
}

// Close closes the listener.
func (l *Listener) Close() {
	l.t.mu.Lock()
	defer l.t.mu.Unlock()
	l.end()
}

func (l *Listener) end() {
	if !l.closed {
		l.closed = true
		close(l.c)
		delete(l.t.listeners, l)
	}
}

// offer sends an event, or closes the listener if its queue is full.
func (l *Listener) offer(e Event) {
	if l.closed {
		return // it was too slow for an earlier change of the same batch
	}
	select {
	case l.c <- e:
	default:
		l.behind = true
		l.end()
	}
}

// broadcaster distributes changes to listeners.
type broadcaster struct {
	listeners map[*Listener]bool
	lives     map[run.ID]map[*Live]bool
	over      bool

	// ring contains the latest changes. It is complete from the offsets in
	// begins on.
	ring   []*history.Change
	bytes  int
	begins map[topicPartition]int64
	// turn is the number of the last change in the ring. It grows by one with each
	// change, and when the ring is emptied. It begins with the time, so that
	// numbers of another process are not taken for those of this one.
	turn int64
}

func newBroadcaster() broadcaster {
	return broadcaster{listeners: map[*Listener]bool{}, lives: map[run.ID]map[*Live]bool{}, turn: time.Now().UnixMicro()}
}

// forget empties the ring, which begins at next from then on.
func (f *broadcaster) forget(next map[topicPartition]int64) {
	f.ring, f.bytes, f.begins = nil, 0, maps.Clone(next)
	f.turn++
}

// starts records where the reading of a partition begins.
func (f *broadcaster) starts(p topicPartition, at int64) { f.begins[p] = at }

// resync asks all listeners to start over, because they did not get the changes
// so far.
func (t *Ingester) resync() {
	t.forget(t.next)
	id := t.id()
	for l := range t.listeners {
		l.offer(Event{ID: id, Resync: true})
	}
}

// announceDeletion asks the listeners that may show deleted output to start over.
func (t *Ingester) announceDeletion() {
	id := t.id()
	for l := range t.listeners {
		if l.filter.Deletions {
			l.offer(Event{ID: id, Resync: true})
		}
	}
}

// broadcast sends changes to the listeners and adds them to the ring.
func (t *Ingester) broadcast(changes []history.Change) {
	id := ""
	if len(t.listeners) > 0 {
		id = t.id()
	}
	for l := range t.listeners {
		var last *history.Change
		for i := range changes {
			if !l.filter.matches(&changes[i]) {
				continue
			}
			if last != nil {
				l.offer(Event{Change: last})
			}
			last = &changes[i]
		}
		if last != nil {
			l.offer(Event{ID: id, Change: last})
		}
	}
	for i := range changes {
		if resumable(changes[i].Kind) {
			c := changes[i] // copy it, so that the batch can be freed
			t.ring = append(t.ring, &c)
			t.turn++
			t.bytes += sizeOf(&c)
		}
	}
	for len(t.ring) > ringLength || t.bytes > ringBytes {
		c := t.ring[0]
		p := topicPartition{c.Topic, c.Partition}
		t.begins[p] = max(t.begins[p], c.Offset+1)
		t.bytes -= sizeOf(c)
		t.ring[0] = nil
		t.ring = t.ring[1:]
	}
}

// sizeOf estimates the memory of a change, in bytes.
func sizeOf(c *history.Change) int {
	n := 1 << 10
	if c.Entry != nil {
		n += len(c.Entry.Record)
	}
	if c.Dead != nil {
		n += len(c.Dead.Key) + len(c.Dead.Value)
		if r := c.Dead.Run; r != nil {
			n += 4 << 10
		}
	}
	return n
}

// close closes all listeners.
func (t *Ingester) close() {
	t.over = true
	for l := range t.listeners {
		l.end()
	}
	for _, of := range t.lives {
		for l := range of {
			l.end()
		}
	}
}
