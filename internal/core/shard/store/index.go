package store

import (
	"cmp"
	"maps"
	"slices"
)

// Index has the jobs that concern one layer, by name. Few of a million jobs do.
type Index map[string]*Job

// Set adds j or removes it.
func (x Index) Set(j *Job, listed bool) {
	if listed {
		x[j.Name] = j
	} else {
		delete(x, j.Name)
	}
}

// Sorted returns the jobs by name, so that the same inputs give the same effects.
func (x Index) Sorted() []*Job {
	return slices.SortedFunc(maps.Values(x), func(a, b *Job) int { return cmp.Compare(a.Name, b.Name) })
}
