package expiry

import (
	"crypto/ed25519"
	"encoding/hex"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/signature"
)

// OfJob returns the ends that follow from the definition of j alone. List.AddFollowers adds the calendars
// of jobs without a schedule of their own.
func OfJob(c *job.Compiler, j *job.Job) (ends []End) {
	if j.Paused {
		return nil
	}
	if s, err := signature.Parse(j.Signature); err == nil {
		ends = append(ends, End{Kind: Signature, Name: KeyID(s.Key), At: s.Until})
	}
	var ending job.Calendar
	var end time.Time
	if j.Follows() == "" {
		ending, end = c.CalendarEnd(j)
	}
	if ending.Name != "" && !ending.Final {
		ends = append(ends, End{Kind: Calendar, Name: ending.Name, At: end})
	}
	name, at := c.ExceptionsEnd(j)
	dueAfterwards := ending.Name == "" || end.After(at)
	if name != "" && dueAfterwards {
		ends = append(ends, End{Kind: ExcludedDays, Name: name, At: at})
	}
	return ends
}

// KeyID returns the name by which a Signature and a TrustedKey are matched.
func KeyID(key ed25519.PublicKey) string { return hex.EncodeToString(key[:8]) }
