package job

import (
	"cmp"
	"iter"
	"slices"
	"strings"
)

// A field may mean nothing to a job's action, as stdin does to an HTTP request. A job that sets
// such a field is refused. If only the defaults of its file set it, the job does without.

// unused yields the fields of j that are set and mean nothing to its action.
func (j *Job) unused() iter.Seq[Field] {
	return func(yield func(Field) bool) {
		if j.RecordVersion() < Version3 { // nearly all jobs, and none has such a field
			return
		}
		names := strings.Fields(j.Kind().Properties().unused)
		for f := range j.Fields {
			if slices.Contains(names, f.Name) && !f.IsZero() && !yield(f) {
				return
			}
		}
	}
}

// dropUnused removes the unused fields that own, the job's entry in its file, does not set.
func (j *Job) dropUnused(own *node) {
	for f := range j.unused() {
		if own.get(fileKey(f.Name)) == nil {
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

// get returns the value of a key of the mapping n, which a merge key may have brought, or nil.
func (n *node) get(key string) *node {
	if n != nil {
		if i := slices.IndexFunc(n.pairs, func(kv pair) bool { return kv.key == key }); i >= 0 {
			return n.pairs[i].value
		}
	}
	return nil
}

func (c *checker) unused(j *Job) {
	for f := range j.unused() {
		if f.Name == "secrets" && len(j.Env) > 0 {
			continue // env has been reported
		}
		kind := j.Kind().Properties()
		c.fail(fileKey(f.Name), cmp.Or(kind.unusedWhy, "means nothing with "+string(j.Kind())), kind.unusedHint)
	}
}
