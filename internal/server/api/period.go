package api

import (
	"context"
	"errors"
	"time"

	"github.com/danielgtaylor/huma/v2"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// bound is a start or an end of a time range, as periods.ParseBound reads it.
type bound string

// Schema implements huma.SchemaProvider.
func (bound) Schema(huma.Registry) *huma.Schema {
	return &huma.Schema{Type: huma.TypeString, AnyOf: []*huma.Schema{
		{Type: huma.TypeString, Format: "date-time"},
		{Type: huma.TypeString, Format: "date", Description: "A whole day, which is included, also as the end."},
		{Type: huma.TypeString, Description: "A local time such as 2026-11-01T06:00."},
	}}
}

// bounds reads the fields from and to of the query or the body. Empty ones are zero.
func (s *server) bounds(in string, from, to bound, zone *time.Location) (start time.Time, end periods.Bound, err error) {
	parse := periods.ParseBound
	if in == "body" { // of a request that writes
		parse = periods.ParseLimit
	}
	read := func(name string, text bound) (periods.Bound, error) {
		b, err := parse(string(text), zone, s.Now())
		switch {
		case text == "":
		case errors.Is(err, periods.ErrZeroTime):
			return b, zeroTime(in + "." + name)
		case err != nil:
			return b, field(in+"."+name, err.Error(), "")
		}
		return b, nil
	}
	first, err := read("from", from)
	if err != nil {
		return start, end, err
	}
	end, err = read("to", to)
	return first.First, end, err
}

// Zoned is the time zone of a time range that can be about several jobs.
type Zoned struct {
	Timezone string `query:"timezone" maxLength:"64" default:"UTC" doc:"IANA time zone of the days."`
}

func (z *Zoned) zone() (*time.Location, error) {
	zone, err := tzdata.Load(z.Timezone)
	if err != nil {
		return nil, field("query.timezone", "must be an IANA time zone such as Europe/Berlin", z.Timezone)
	}
	return zone, nil
}

// zoneOf returns the time zone of a job, or UTC if it was deleted.
func (s *server) zoneOf(ctx context.Context, name string) (*time.Location, error) {
	j, err := s.Reader.Job(ctx, name)
	if err != nil && !errors.As(err, new(*jobs.NotFoundError)) {
		return nil, err
	}
	return jobs.Zone(ctx, s.Kafka, &j.Job)
}
