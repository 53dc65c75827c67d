package jobfile

import (
	"fmt"
	"time"
)

// OtherZone returns the abbreviation of the time zone of now, or "" if that agrees with UTC in summer and in winter.
func OtherZone(now time.Time) string {
	for months := range 12 {
		name, offset := now.AddDate(0, months, 0).Zone()
		if offset != 0 {
			return name
		}
	}
	return ""
}

// ZoneNotes returns a sentence for each crontab with a job that no CRON_TZ applies to, unless the time zone of now
// is UTC. cron would run that job in local time.
func (s *Set) ZoneNotes(now time.Time) (notes []string) {
	zone := OtherZone(now)
	if zone == "" {
		return nil
	}
	for _, file := range s.withoutZone {
		notes = append(notes, fmt.Sprintf("%s is scheduled in UTC, not in this machine's time zone (%s). To choose the zone, set CRON_TZ above its first job", file, zone))
	}
	return notes
}
