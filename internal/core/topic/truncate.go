package topic

import (
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// These functions make a record fit its bounds before it is written: they
// shorten texts for people, and they replace a computed instant after the year
// 9999 by the last possible one. A record that cannot be written would block
// the whole transaction.

func fitRun(r *run.Run) {
	r.Due, r.NotBefore = writable(r.Due), writable(r.NotBefore)
	r.Stop = cut(r.Stop, maxReason)
	r.StagedAt, r.Deadline = writable(r.StagedAt), writable(r.Deadline)
}

func fitEvent(e *run.Event) {
	e.Reason, e.Outcome = cut(e.Reason, maxReason), fitOutcome(e.Outcome)
	e.Due, e.NotBefore, e.Through = writable(e.Due), writable(e.NotBefore), writable(e.Through)
}

// fitOutcome returns o, or a copy of it that fits.
func fitOutcome(o *run.Outcome) *run.Outcome {
	if o == nil || max(len(o.StartFailure), len(o.Reason), len(o.StderrLine)) <= maxText && len(o.Tail) <= maxTail && len(o.Status) <= maxWord {
		return o
	}
	fits := *o
	fits.StartFailure, fits.Reason = cut(o.StartFailure, maxText), cut(o.Reason, maxText)
	fits.StderrLine, fits.Status = cut(o.StderrLine, maxText), cut(o.Status, maxWord)
	if over := len(o.Tail) - maxTail; over > 0 { // the end of the output says why
		fits.Tail = strings.ToValidUTF8(o.Tail[over:], "")
	}
	return &fits
}

func fitDeadLetter(d *run.DeadLetter) {
	d.Reason, d.Outcome = cut(d.Reason, maxText), fitOutcome(d.Outcome)
	if d.Run != nil {
		r := *d.Run
		fitRun(&r)
		d.Run = &r
	}
}

func fitNotice(n *run.Notice) {
	n.By, n.Reason, n.Error = cut(n.By, maxWho), cut(n.Reason, maxReason), cut(n.Error, maxText)
	n.Outcome = fitOutcome(n.Outcome)
	n.Due, n.Until, n.Expected = writable(n.Due), writable(n.Until), writable(n.Expected)
}

// fitState does not modify the caller's runs.
func fitState(st *jobstate.JobState) {
	st.Through = writable(st.Through)
	beyond := func(a jobstate.Active) bool { return !writable(a.NotBefore).Equal(a.NotBefore) }
	if !slices.ContainsFunc(st.Active, beyond) {
		return
	}
	st.Active = slices.Clone(st.Active)
	for i := range st.Active {
		st.Active[i].NotBefore = writable(st.Active[i].NotBefore)
	}
}

// writable returns t, or the nearest instant that RFC 3339 can express.
func writable(t time.Time) time.Time {
	switch s := t.Unix(); {
	case s > lastInstant:
		return time.Unix(lastInstant, 0).UTC()
	case s < firstInstant:
		return time.Unix(firstInstant, 0).UTC()
	}
	return t
}

// cut returns at most limit bytes of s, as valid UTF-8.
func cut(s string, limit int) string {
	if len(s) <= limit {
		return s
	}
	return strings.ToValidUTF8(s[:limit], "")
}
