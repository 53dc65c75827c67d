package audit

import (
	"cmp"
	"maps"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// MaxSide limits Before and After, in bytes each.
const MaxSide = 64 << 10

// The texts that replace secret values.
const (
	hidden        = "(hidden)"
	hiddenChanged = "(hidden, changed)"
)

// Hide returns a job as it was before and after a change, without what its fields declare as
// sensitive. The result only shows whether they changed. Either job may be nil.
func Hide(before, after *job.Job) (was, is *job.Job) {
	if before != nil {
		was = hide(before, before)
	}
	if after != nil {
		is = hide(after, before)
	}
	return was, is
}

// hide returns a copy of j without secrets. It marks the ones that differ from
// was.
func hide(j, was *job.Job) *job.Job {
	c, m, old := *j, marker{compares: was != nil}, cmp.Or(was, j).Sensitive()
	c.Action = j.MapSensitive(func(path string, part job.SensitivePart) job.SensitivePart {
		return job.SensitivePart{Text: m.text(part.Text, old[path].Text), Values: m.values(part.Values, old[path].Values)}
	})
	return &c
}

// marker replaces secret values. If it compares, it says which of them differ from the old ones.
type marker struct{ compares bool }

func (m marker) word(differs bool) string {
	if m.compares && differs {
		return hiddenChanged
	}
	return hidden
}

func (m marker) text(text, old string) string {
	if text == "" {
		return ""
	}
	return m.word(text != old)
}

func (m marker) values(values, old map[string]string) map[string]string {
	c := maps.Clone(values)
	for name, value := range values {
		before, had := old[name]
		c[name] = m.word(!had || before != value)
	}
	return c
}
