//go:build synctests

package virtual

import (
	"math/rand/v2"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// timing says what the broker does with a request whose answer is replaced.
type timing string

const (
	instead timing = "instead" // it does not act
	after   timing = "after"   // it acts first
	late    timing = "late"    // it acts when the client has moved on
)

// row is one wrong answer to one kind of request.
type row struct {
	key    kmsg.Key
	timing timing
	err    *kerr.Error // nil closes the connection
}

// String returns a name such as EndTxn-after-NOT_COORDINATOR.
func (r row) String() string {
	name := r.key.Name() + "-" + string(r.timing)
	switch {
	case r.timing == late:
		return name
	case r.err == nil:
		return name + "-CLOSED"
	}
	return name + "-" + r.err.Message
}

// rows returns the rows of a kind for a version of Kafka.
func (k kind) rows(v version) (rows []row) {
	if k.only != "" && k.only != v {
		return nil
	}
	add := func(t timing, all errs) {
		for _, err := range slices.Concat(all, errs{kerr.UnknownServerError, nil}) {
			if v == kafka4 || !onlyInKafka4(k.key, err) {
				rows = append(rows, row{k.key, t, err})
			}
		}
	}
	add(instead, k.instead)
	if k.writes {
		add(after, k.after)
		rows = append(rows, row{key: k.key, timing: late})
	}
	return rows
}

// hitsPerSubject is how often a row hits the requests of one process about one topic, group or
// transactional ID. Without a limit, heartbeats would get nearly all errors.
const hitsPerSubject = 2

// dealer chooses the requests that a world's rows hit. The rows of one kind take turns, and those of
// different kinds overlap.
type dealer struct {
	mu    sync.Mutex
	dice  *rand.Rand
	turns map[kmsg.Key][]*turn
}

// turn is the time of a row. It lasts until the row has hit a request and the next turn is due.
type turn struct {
	row
	from time.Time
	hits map[string]int // by process and subject
}

// deal spreads the rows of each kind over the span, which begins now. They replace earlier rows.
func (d *dealer) deal(rows []row, span time.Duration) {
	d.mu.Lock()
	defer d.mu.Unlock()
	d.turns = map[kmsg.Key][]*turn{}
	for _, r := range rows {
		d.turns[r.key] = append(d.turns[r.key], &turn{row: r, hits: map[string]int{}})
	}
	for _, turns := range d.turns {
		for i, t := range turns {
			t.from = time.Now().Add(span * time.Duration(i) / time.Duration(len(turns)))
		}
	}
}

// pick returns the row that hits a call, if any.
func (d *dealer) pick(c *call) (r row, hit bool) {
	d.mu.Lock()
	defer d.mu.Unlock()
	turns := d.turns[c.key()]
	if len(turns) == 0 {
		return row{}, false
	}
	for len(turns) > 1 && len(turns[0].hits) > 0 && !time.Now().Before(turns[1].from) {
		turns = turns[1:]
	}
	t, subject := turns[0], c.process+" "+c.subject()
	if !canFail(c.req, t.err) || t.hits[subject] >= hitsPerSubject {
		return row{}, false
	}
	if len(t.hits) > 0 && d.dice.IntN(4) > 0 {
		return row{}, false
	}
	t.hits[subject]++
	return t.row, true
}

// unhit returns the rows that have not hit a request yet.
func (d *dealer) unhit() (rows []row) {
	d.mu.Lock()
	defer d.mu.Unlock()
	for _, turns := range d.turns {
		for _, t := range turns {
			if len(t.hits) == 0 {
				rows = append(rows, t.row)
			}
		}
	}
	return rows
}

// oneIn reports true once in n calls, on average.
func (d *dealer) oneIn(n int) bool {
	d.mu.Lock()
	defer d.mu.Unlock()
	return d.dice.IntN(n) == 0
}
