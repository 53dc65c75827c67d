package edits

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// KeepLegacyWindows gives the jobs of files the catch-up windows with which release 0.4 has stored the
// same entries, so that applying them changes nothing. It returns the names of these jobs.
// A signature covers the window, so sign the jobs afterwards.
func KeepLegacyWindows(files *jobfile.Set, readStored func() (map[string]topic.Job, error)) (kept []string, err error) {
	if !slices.ContainsFunc(files.Jobs, func(j job.Job) bool { return files.ImpliesWindow(&j) }) {
		return nil, nil
	}
	stored, err := readStored()
	if err != nil {
		return nil, err
	}
	for i := range files.Jobs {
		j := &files.Jobs[i]
		record := stored[j.Name]
		if files.ImpliesWindow(j) && StoredWithLegacyWindow(&record, j) {
			*j = j.WithLegacyWindow()
			kept = append(kept, j.Name)
		}
	}
	return kept, nil
}

// StoredWithLegacyWindow reports whether a record is what release 0.4 has made of an entry without catch_up.
func StoredWithLegacyWindow(record *topic.Job, entry *job.Job) bool {
	if record.WindowStated || !record.Job.HasLegacyWindow() {
		return false
	}
	legacy := new(entry.WithLegacyWindow())
	if HasHiddenValues(&record.Job) {
		_, legacy = audit.Hide(nil, legacy)
	}
	return SameJob(record.Job, *legacy)
}
