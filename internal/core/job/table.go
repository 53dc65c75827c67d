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
	elem reflect.Value
	// usual is what WithDefaults gives the field, or invalid if that is zero.
	usual reflect.Value
}

// Of returns the fields of j for reading, until the next use of t. It may leave out those that
// have the same value as in an empty job with its defaults.
func (t *FieldTable) Of(j *Job) Group {
	if t == nil {
		return j
	}
	if t.rows == nil {
		t.job.SetDefaults(nil)
		for f := range t.job.Fields {
			r := tableRow{Field: f, elem: f.Elem()}
			if !r.elem.IsZero() {
				r.usual = reflect.ValueOf(r.elem.Interface()) // a copy
			}
			t.rows = append(t.rows, r)
		}
	}
	t.job = *j
	return t
}

// Fields implements Group.
func (t *FieldTable) Fields(yield func(Field) bool) {
	for i := range t.rows {
		if r := &t.rows[i]; !r.isUsual() && !yield(r.Field) {
			return
		}
	}
}

func (r *tableRow) isUsual() bool {
	if r.usual.IsValid() {
		return r.elem.Equal(r.usual)
	}
	return r.elem.IsZero()
}
