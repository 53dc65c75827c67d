package timer

import (
	"cmp"
	"maps"
	"slices"
	"strings"
)

// MaxStoreBytes bounds the memory for the timers of a shard.
const MaxStoreBytes = 4 << 30

// Store has the timers of a shard. The zero value is empty.
type Store struct {
	// tables has those of each job, by epoch. A key is in at most one of them.
	tables map[string][]*Table
	bytes  int64
}

// Restore takes a record of the topic timer-state. Records must come in the order of the log.
func (s *Store) Restore(w Write) error {
	if len(w.Value) == 0 {
		s.remove(w.Name)
		return nil
	}
	data := w.Key + string(w.Value)
	t, epoch, err := decode(w.Key, data[len(w.Key):], false)
	if err != nil {
		s.remove(w.Name) // it may have fired
		return err
	}
	s.table(w.Job, epoch).put(&t, data)
	return nil
}

func (s *Store) remove(n Name) {
	for _, tb := range s.tables[n.Job] {
		if e := tb.byKey[n.Key]; e != nil {
			tb.remove(e)
		}
	}
}

func (s *Store) table(job string, epoch int64) *Table {
	i, found := slices.BinarySearchFunc(s.tables[job], epoch, func(tb *Table, epoch int64) int { return cmp.Compare(tb.Epoch, epoch) })
	if !found {
		if s.tables == nil {
			s.tables = map[string][]*Table{}
		}
		job = strings.Clone(job)
		s.tables[job] = slices.Insert(s.tables[job], i, &Table{Job: job, Epoch: epoch, byKey: map[string]*entry{}, store: s})
	}
	return s.tables[job][i]
}

// Current returns the table of a job whose state has that epoch. A later table counts too, so that
// the loss of a state costs no timers.
func (s *Store) Current(job string, epoch int64) *Table {
	if all := s.tables[job]; len(all) > 0 {
		epoch = max(epoch, all[len(all)-1].Epoch)
	}
	return s.table(job, epoch)
}

// Tables returns the tables of a job that are not empty, and drops the others.
func (s *Store) Tables(job string) []*Table {
	all := slices.DeleteFunc(s.tables[job], func(tb *Table) bool { return len(tb.byKey) == 0 })
	if delete(s.tables, job); len(all) > 0 {
		s.tables[job] = all
	}
	return all
}

// Recall returns the ended timer that a job had for a key before it was deleted. Its story is empty if
// there is none. It only counts a request as repeated by its ID: the requeue of a dead letter may set
// the same time and values again.
func (s *Store) Recall(n Name) Timer {
	for _, tb := range s.tables[n.Job] {
		e := tb.byKey[n.Key]
		if e == nil || !e.ended {
			continue
		}
		t := tb.Get(n.Key)
		for i := range t.Story {
			if t.Story[i].Result == Fired {
				t.Story[i].request = 0
			}
		}
		return t
	}
	return Timer{Key: n.Key}
}

// Jobs returns the names of the jobs with tables, sorted.
func (s *Store) Jobs() []string { return slices.Sorted(maps.Keys(s.tables)) }

// Full reports whether there is no room for another timer.
func (s *Store) Full() bool { return s.bytes >= MaxStoreBytes }
