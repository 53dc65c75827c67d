package edits

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// KeepLegacyWindows keeps jobs that release 0.4 has stored from showing up as changed. That release implied
// another catch-up window, which this function gives to the unchanged jobs of the files. It returns their
// names. A signature covers the window, so sign the jobs afterwards.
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

// StoredWithLegacyWindow reports whether a stored job equals an entry of a job file without
// catch_up, except for the catch-up window that release 0.4 gave to such entries.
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
