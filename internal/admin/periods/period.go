package periods

import (
	"cmp"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/localtime"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// ZoneOf returns the time zone in a job's definition, or UTC. Dates that users type for its due times are read in that zone.
func ZoneOf(j *job.Job) (*time.Location, error) {
	zone, err := tzdata.Load(cmp.Or(j.Timezone, "UTC"))
	if err != nil {
		return nil, fmt.Errorf("the time zone of job %s: %w", j.Name, err)
	}
	return zone, nil
}

// StartOfDay returns the first instant of a day, also in zones whose clocks skip or repeat
// midnight. It normalises the date as time.Date does.
func StartOfDay(year int, month time.Month, day int, zone *time.Location) time.Time {
	first, _ := localtime.Instants(time.Date(year, month, day, 0, 0, 0, 0, time.UTC), zone)
	return first
}

// Period tells users which instants their bounds stand for.
type Period struct {
	From     time.Time `json:"from,omitzero" doc:"Start of the time range."`
	To       time.Time `json:"to,omitzero" doc:"End of the time range."`
	Timezone string    `json:"timezone" doc:"The time zone in which dates and local times were read."`
}

// New returns the period between two instants as it is shown in a zone. Either may be zero, for an open end.
func New(from, to time.Time, zone *time.Location) Period {
	local := func(at time.Time) time.Time {
		if at.IsZero() {
			return at
		}
		return at.In(zone)
	}
	return Period{local(from), local(to), zone.String()}
}

// String writes the period with offsets and its zone, as in "from 2026-03-29
// 00:00:00 +01:00 (Europe/Berlin)". It leaves out an open end.
func (p Period) String() string {
	const layout = "2006-01-02 15:04:05 -07:00"
	text := ""
	if !p.From.IsZero() {
		text += "from " + p.From.Format(layout) + " "
	}
	if !p.To.IsZero() {
		text += "to " + p.To.Format(layout) + " "
	}
	return text + "(" + p.Timezone + ")"
}
