package edits

import (
	"bytes"
	"reflect"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Diff returns the changes that turn the jobs in have into those in want. It
// removes a job that is missing from want only if prune returns true for it.
// The changes are sorted by name.
func Diff(have map[string]topic.Job, want []job.Job, prune func(job.Job) bool) []Change {
	var changes []Change
	changes = slices.Grow(changes, max(len(want)-len(have), 0))
	wanted := make(map[string]bool, len(want))
	for _, j := range want {
		wanted[j.Name] = true
		before, ok := have[j.Name]
		if ok {
			j = withSignature(&before.Job, j)
		}
		switch {
		case !ok:
			changes = append(changes, Change{Kind: Added, Name: j.Name, Job: j})
		case !same(before.Job, j):
			changes = append(changes, Change{
				Kind: Changed, Name: j.Name, Fields: differing(before.Job, j), Job: j, Before: new(before.Job),
				KeepsLegacyWindow: j.HasLegacyWindow() && StoredWithLegacyWindow(&before, &j),
			})
		}
	}
	for name, j := range have {
		if !wanted[name] && prune(j.Job) {
			changes = append(changes, Change{Kind: Removed, Name: name, Job: j.Job, Before: new(j.Job)})
		}
	}
	slices.SortFunc(changes, func(a, b Change) int { return strings.Compare(a.Name, b.Name) })
	return changes
}

// Keep is the prune function for a Diff that removes no job.
func Keep(job.Job) bool { return false }

// withSignature returns j with the signature that it should be stored with when it replaces before. A signature is valid for
// one definition, so j keeps the old one only if nothing that it covers changes. A new signature always stays.
func withSignature(before *job.Job, j job.Job) job.Job {
	if before.Signature == "" || j.Signature != "" && j.Signature != before.Signature {
		return j
	}
	j.Signature = before.Signature
	if !same(signedPart(*before), signedPart(j)) {
		j.Signature = ""
	}
	return j
}

// signedPart returns j without the settings that a signature does not cover,
// so that an edit of only those keeps the signature.
func signedPart(j job.Job) job.Job {
	j.ClearFinal()
	return j
}

// same reports whether two definitions would be stored as the same record, so
// that writing one over the other changes nothing.
func same(a, b job.Job) bool {
	if len(a.Command)+len(b.Command) == 0 { // a call has nil in its file, and an empty list in its record
		a.Command = b.Command
	}
	if reflect.DeepEqual(&a, &b) { // much faster, and most jobs of a plan are unchanged
		return true
	}
	left, errLeft := topic.Marshal(&a)
	right, errRight := topic.Marshal(&b)
	return errLeft == nil && errRight == nil && bytes.Equal(left, right)
}

// differing returns the names of the fields in which two definitions differ, as job files spell them. If both
// have the same action in place of a command, it names the parts, such as http.url.
func differing(a, b job.Job) []string {
	return differingFields("", reflect.ValueOf(a), reflect.ValueOf(b))
}

// differingFields compares two structs of the same type, and returns the JSON names of the fields that differ, each
// after prefix. It descends into pointers to structs, and takes a nil list for an empty one.
func differingFields(prefix string, a, b reflect.Value) (names []string) {
	for _, f := range reflect.VisibleFields(a.Type()) {
		left, right := a.FieldByIndex(f.Index), b.FieldByIndex(f.Index)
		name, _, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch kind := f.Type.Kind(); {
		case f.Anonymous, reflect.DeepEqual(left.Interface(), right.Interface()):
		case (kind == reflect.Slice || kind == reflect.Map) && left.Len()+right.Len() == 0: // one is nil
		case kind == reflect.Pointer && !left.IsNil() && !right.IsNil():
			names = append(names, differingFields(name+".", left.Elem(), right.Elem())...)
		default:
			names = append(names, prefix+strings.TrimSuffix(name, "_ms"))
		}
	}
	return names
}
