package topic

import (
	"cmp"
	"reflect"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
)

// The fields of a job are declared in tables, and not by tags. A definition is only checked for values that no
// definition can have; job.Validate does the rest, with messages for people.

func (b *bounds) definition(field string, j *job.Job) {
	b.declared(field, b.table.Of(j))
	b.unknown("", j.Unknown)
}

func (b *bounds) action(field string, a *job.Action) {
	b.declared(field, a)
	b.number("timeout_ms", int64(a.Timeout), 0, int64(job.MaxDuration))
}

func (b *bounds) need(field string, n *job.Need) { b.declared(field, n) }

func (b *bounds) excluded(field string, e *job.Excluded) { b.declared(field, e.Job()) }

// declared checks the fields of a job, or of a part of one, by their types and declarations.
func (b *bounds) declared(field string, g job.Group) {
	for f := range g.Fields {
		if b.err != nil {
			return
		}
		if f.IsZero() {
			continue
		}
		b.value(&f)
		for _, part := range f.Groups() {
			b.declared(f.Name, part)
		}
		b.inside(field)
	}
}

// value checks the value of a declared field, except for its parts.
func (b *bounds) value(f *job.Field) {
	v, key, text := f.Elem(), f.Key(), job.MaxRecord
	if f.Words() != nil || f.MaxEntry > 0 {
		text = max(maxWord, f.MaxEntry)
	}
	switch value := f.Value.(type) {
	case *time.Time:
		b.instant(key, *value)
	case *time.Duration:
		b.duration(key, *value)
	case *job.Size:
		b.count(key, int64(*value))
	case *float64:
		b.factor(key, *value)
	case *map[string]string:
		b.variables(key, *value)
	case *job.Params:
		b.length(key, len(*value), maxParams)
		for name := range *value {
			b.word(key, name)
		}
	case *[]int:
		for _, n := range *value {
			b.number(key, int64(n), -maxSmall, maxSmall)
		}
	case *int:
		if f.Max > maxSmall {
			b.number(key, int64(*value), 0, int64(f.Max))
		} else {
			b.number(key, int64(*value), -maxSmall, maxSmall)
		}
	}
	if v.Kind() == reflect.String {
		b.text(key, v.String(), cmp.Or(f.RecordLimit, text))
	} else if v.Kind() == reflect.Slice {
		b.length(key, v.Len(), cmp.Or(f.RecordLimit, job.MaxArgs))
		for i := 0; i < v.Len() && v.Index(i).Kind() == reflect.String; i++ {
			b.text(key, v.Index(i).String(), text)
		}
	}
}
