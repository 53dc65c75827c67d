package job

import "reflect"

// DefaultZone makes a job mean the same on every host.
const DefaultZone = "UTC"

// DefaultClusters returns the clusters that exist if no file defines any.
func DefaultClusters() []string { return []string{"cluster-a", "cluster-b"} }

// Default returns a job with the declared default of every field but on_lost, which depends on
// the retries and is left to WithDefaults. A job without a cluster gets the first one that its
// file defines, or else the first of all.
func Default() Job {
	j := Job{}.WithDefaults()
	j.OnLost = ""
	return j
}

// WithDefaults returns the job with defaults in empty fields, except the
// cluster. Jobs from Parse are already complete; jobs from records that other
// programs wrote may not be.
func (j Job) WithDefaults() Job {
	j.SetDefaults(nil)
	return j
}

// SetDefaults is WithDefaults in place, which saves a copy on the heap. t may be nil.
func (j *Job) SetDefaults(t *FieldTable) {
	if j.CatchUp.Policy == "" {
		j.CatchUp = CatchUp{}
	}
	j.settle(t, true)
}

// emptyJob only has defaults. Nothing changes it. Finding them for each job would be a third of the time of encoding it.
var emptyJob = Job{}.WithDefaults()

// WithoutDefaults returns j without the policies that WithDefaults would fill in.
func (j Job) WithoutDefaults() Job {
	d := &emptyJob
	leaveOut(&j.Overlap, d.Overlap)
	leaveOut(&j.CatchUp, d.CatchUp)
	leaveOut(&j.RetryBackoff, d.RetryBackoff)
	leaveOut(&j.OnLost, j.defaultOnLost().(OnLost))
	return j
}

func leaveOut[T comparable](field *T, usual T) {
	if *field == usual {
		*field = *new(T)
	}
}

// settle brings j into the form that its version is computed from. fill says whether empty fields
// get their defaults; in a draft they have them already, and what is empty was written so.
func (j *Job) settle(t *FieldTable, fill bool) {
	if j.OnLost == "" {
		j.OnLost = j.defaultOnLost().(OnLost)
	}
	if settle(t.Of(j), fill); t != nil {
		*j = t.job
	}
	if j.CatchUp.Policy == CatchUpNone {
		j.CatchUp.Window = 0
	}
}

// settle removes implied defaults and, with fill, sets the others. It fills a group only if all
// of it is empty. It leaves the entries of lists as they were written.
func settle(g Group, fill bool) {
	for f := range g.Fields {
		switch part, ok := f.Value.(Group); {
		case ok:
			settle(part, fill && f.IsZero())
		case f.Default == nil:
		case f.Implied && f.Elem().Equal(reflect.ValueOf(f.Default)):
			f.Elem().SetZero()
		case !f.Implied && fill && f.IsZero():
			f.Elem().Set(reflect.ValueOf(f.Default))
		}
	}
}

func (j *Job) defaultOnLost() any {
	if j.Retries > 0 {
		return LostRetry
	}
	return LostFail
}

// ClearImplied clears the fields of g whose values are implied, so that equal groups give equal records.
func ClearImplied(g Group) { settle(g, false) }
