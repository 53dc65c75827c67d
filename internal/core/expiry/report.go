package expiry

import (
	"cmp"
	"slices"
	"strings"
	"time"
)

const (
	// ReportKeyPrefix and a server's name are the key of its Report in the access topic.
	ReportKeyPrefix = "~expiry/"
	// CheckEvery is how often a process looks at its settings, and a server repeats its report.
	CheckEvery = 30 * time.Second
	// reportValid is the age from which a report counts as that of a server that has died.
	reportValid = 2 * time.Minute
)

// Report has the near Ends of a server's settings. Schedulers and workers put theirs into their heartbeats.
type Report struct {
	Server string    `json:"server"`
	At     time.Time `json:"at"`
	Ends   []End     `json:"expiring"`
}

// ToReport returns the first ends that are near.
func ToReport(all []End, now time.Time) (near []End) {
	for _, e := range all {
		if e.Near(now) {
			e.Name = strings.ToValidUTF8(e.Name[:min(len(e.Name), MaxName)], "")
			near = append(near, e)
		}
	}
	slices.SortFunc(near, func(a, b End) int {
		return cmp.Or(a.At.Compare(b.At), cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Name, b.Name))
	})
	return near[:min(len(near), MaxReported)]
}
