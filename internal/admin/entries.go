package admin

import (
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/go-json-experiment/json/jsontext"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Entry is a record of the audit log or about a notice, as written.
type Entry struct {
	ID     string         `json:"id"` // the position in the log
	At     time.Time      `json:"at"`
	Job    string         `json:"job,omitempty"`
	By     string         `json:"by,omitempty"`
	Record jsontext.Value `json:"record"`
}

// maxEntry is the maximum size of an entry's record, in bytes.
const maxEntry = 1 << 20

// NewEntry reads a record, which must be a JSON object. written is its timestamp, which
// counts if it contains no time.
func NewEntry(at topic.Position, written time.Time, value []byte) (Entry, error) {
	if len(value) > maxEntry {
		return Entry{}, fmt.Errorf("the record has %d bytes, which is more than the maximum of %d", len(value), maxEntry)
	}
	if jsontext.Value(value).Kind() != '{' {
		return Entry{}, errors.New("the record is not a JSON object")
	}
	var fields struct {
		At  time.Time `json:"at"`
		Job string    `json:"job"`
		By  string    `json:"by"`
	}
	if err := topic.Unmarshal(value, &fields); err != nil {
		return Entry{}, err
	}
	if !fields.At.IsZero() {
		written = fields.At
	}
	return Entry{at.String(), written.UTC().Truncate(time.Microsecond), fields.Job, fields.By, value}, nil
}

func (e Entry) cursor() Cursor { return Cursor{e.At.UnixMicro(), e.ID} }

// EntryFilter selects entries. Zero fields match everything.
type EntryFilter struct {
	Job, By string
	// JobPart and ByPart are searches, as in HasWords. They are not sent to a server.
	JobPart, ByPart string
	Since           time.Time
	// HostChanges selects the audit records that add or remove a host. Only the history applies it.
	HostChanges bool
	Page
}

// Match reports whether the filter selects an entry.
func (f *EntryFilter) Match(e *Entry) bool {
	hasParts := HasWords(e.Job, f.JobPart) && HasWords(e.By, f.ByPart)
	return hasParts && (f.Job == "" || e.Job == f.Job) && (f.By == "" || e.By == f.By) && !e.At.Before(f.Since)
}

// EntryPage is a page of entries, newest first. Next is empty on the last page.
type EntryPage struct {
	Entries []Entry `json:"entries"`
	Next    string  `json:"next,omitempty"`
}

// Notice is a notice with the results of its delivery so far.
type Notice struct {
	run.Notice
	Text string `json:"text"`
	// Settled contains the last record for each target whose delivery has
	// ended.
	Settled map[string]run.Notice `json:"settled"`
}

// JoinNotices returns the notices among the entries of a page with the results of their
// delivery, oldest first. It leaves out unreadable records.
func JoinNotices(entries []Entry) []Notice {
	all := []Notice{}
	listed := map[string]bool{}                   // two servers can write the same notice about a host
	settled := map[string]map[string]run.Notice{} // by notice and target
	for _, e := range slices.Backward(entries) {
		n, err := topic.DecodeNotice(e.Record)
		if err != nil {
			continue
		}
		if settled[n.ID] == nil {
			settled[n.ID] = map[string]run.Notice{}
		}
		if n.Type != run.NoticeTold {
			settled[n.ID][n.Target] = n
		} else if !listed[n.ID] {
			all, listed[n.ID] = append(all, Notice{Notice: n, Text: run.NoticeWords(&n), Settled: settled[n.ID]}), n.AboutHost()
		}
	}
	return all
}
