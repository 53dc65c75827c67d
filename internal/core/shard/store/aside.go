package store

import (
	"maps"
	"slices"
)

// SetAside stops all decisions about a job.
func (s Owner) SetAside(name, reason string) { s.aside[name] = reason }

// EndAside allows decisions about a job again.
func (s Owner) EndAside(name string) { delete(s.aside, name) }

// IsAside reports whether a job is set aside.
func (s *Store) IsAside(name string) bool { return s.aside[name] != "" }

// WhyAside returns why a job is set aside, or "".
func (s *Store) WhyAside(name string) string { return s.aside[name] }

// NamesAside returns the names of the jobs that are set aside, sorted.
func (s Owner) NamesAside() []string { return slices.Sorted(maps.Keys(s.aside)) }

// Decides reports whether the shard can decide about runs of j: the job has a
// definition and is not set aside.
func (s *Store) Decides(j *Job) bool { return j.Def != nil && !s.IsAside(j.Name) }
