package auditlog

import (
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/paging"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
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

// NewEntry returns the entry for a record of the audit log or of notices, which must be a JSON object. It only decodes the fields
// that lists filter by. written is Kafka's timestamp, which counts if the record contains no time.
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

// Cursor returns the position of the entry in a list that is sorted by time, for paging.
func (e Entry) Cursor() paging.Cursor { return paging.Cursor{Micros: e.At.UnixMicro(), ID: e.ID} }

// Filter selects entries. Zero fields match everything.
type Filter struct {
	Job, By string
	// JobPart and ByPart are searches, as in phrase.HasWords. They are not sent to a server.
	JobPart, ByPart string
	Since           time.Time
	// HostChanges selects the audit records that add or remove a host. Only the history applies it.
	HostChanges bool
	// AutomaticPauses adds the pauses after failed runs, which only a history has.
	AutomaticPauses bool
	// Subject is a search in the names of hosts, workers, tokens and targets, and in the IDs of tokens. Only the history applies it.
	Subject string
	paging.Page
}

// Match reports whether an entry has the job, the author and the time that the
// filter asks for. It ignores the page, and what only the history applies.
func (f *Filter) Match(e *Entry) bool {
	hasParts := phrase.HasWords(e.Job, f.JobPart) && phrase.HasWords(e.By, f.ByPart)
	jobMatches := f.Job == "" || e.Job == f.Job
	authorMatches := f.By == "" || e.By == f.By
	return hasParts && jobMatches && authorMatches && !e.At.Before(f.Since)
}

// Page is a page of entries, newest first. Next is empty on the last page.
type Page struct {
	Entries []Entry `json:"entries"`
	Next    string  `json:"next,omitempty"`
}
