package job

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// A field may mean nothing to a job's action, as stdin does to an HTTP request. A job that sets
// such a field is refused. If only the defaults of its file set it, the job does without.

// unused yields the fields of j that are set and mean nothing to its action. fields has those of j.
func (j *Job) unused(fields Group) iter.Seq[Field] {
	return func(yield func(Field) bool) {
		if j.RecordVersion() < Version3 { // nearly all jobs, and none has such a field
			return
		}
		names := strings.Fields(j.Kind().Properties().unused)
		for f := range fields.Fields {
			if slices.Contains(names, f.Name) && !f.IsZero() && !yield(f) {
				return
			}
		}
	}
}

// DropUnused removes the unused fields that the job's own entry in its file does not set. fields has those of j.
// It always removes no_linger, which no entry names. So `linger: false` is valid for every action.
func (j *Job) DropUnused(fields Group, isWritten func(key string) bool) {
	if !j.isText() && !isWritten("shell") {
		j.Shell = ""
	}
	for f := range j.unused(fields) {
		if !isWritten(fileKey(f.Name)) {
			f.Elem().SetZero()
		}
	}
}

// fileKey returns the key under which job files have a field.
func fileKey(name string) string {
	if name == "secrets" {
		return "env"
	}
	return name
}

func (c *Checker) unused(j *Job) {
	for f := range j.unused(c.table.Of(j)) {
		if f.Name == "secrets" && len(j.Env) > 0 {
			continue // env has been reported
		}
		kind := j.Kind().Properties()
		c.fail(fileKey(f.Name), cmp.Or(kind.unusedWhy, "has no effect with "+string(j.Kind())), kind.unusedHint)
	}
}
