package job

import "reflect"

// FieldTable holds the declarations of a job's fields for code that checks many jobs. Job.Fields
// builds and yields all of them at each call, although a job sets few. The zero value is ready for
// use. A FieldTable must not be copied, and is not safe for concurrent use. A nil one builds nothing.
type FieldTable struct {
	job  Job // the fields of rows point into it
	rows []tableRow
}

type tableRow struct {
	Field
	elem      reflect.Value
	defaulted bool
}

// Of returns the fields of j for reading, until the next use of t. It may leave out those that are
// empty and stay so.
func (t *FieldTable) Of(j *Job) Group {
	if t == nil {
		return j
	}
	if t.rows == nil {
		for f := range t.job.Fields {
			t.rows = append(t.rows, tableRow{f, f.Elem(), f.defaulted()})
		}
	}
	t.job = *j
	return t
}

// Fields implements Group.
func (t *FieldTable) Fields(yield func(Field) bool) {
	for i := range t.rows {
		if r := &t.rows[i]; (r.defaulted || !r.elem.IsZero()) && !yield(r.Field) {
			return
		}
	}
}

// defaulted reports whether f, or a part of it, gets a value if it is empty.
func (f *Field) defaulted() bool {
	if g, ok := f.Value.(Group); ok {
		for part := range g.Fields {
			if part.defaulted() {
				return true
			}
		}
	}
	return f.Default != nil && !f.Implied
}
