package cmdutil

import (
	"cmp"
	"context"
	"fmt"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/time/tzdata"
)

// hostZones returns the folder of the host's time zone data, as the C library finds it.
func hostZones() string { return cmp.Or(os.Getenv("TZDIR"), "/usr/share/zoneinfo") }

// NoteOutdatedZones warns if the host has newer time zone data that moves a due time of a job in the year after now.
func (s *Session) NoteOutdatedZones(all []job.Job, now time.Time) {
	if warning := outdatedZones(all, now); warning != "" {
		s.Note("%s", warning)
	}
}

// outdatedZones returns the warning of NoteOutdatedZones, or "".
func outdatedZones(all []job.Job, now time.Time) string {
	const named = 5
	folder := hostZones()
	if len(all) == 0 || !tzdata.Newer(tzdata.VersionOf(os.DirFS(folder)), tzdata.Version()) {
		return ""
	}
	newer, err := tzdata.Read(os.DirFS(folder))
	if err != nil {
		return fmt.Sprintf("cannot compare the time zone data with that in %s: %v", folder, err)
	}
	moved := job.MovedBy(newer, all, now)
	if len(moved) == 0 {
		return ""
	}
	var list []string
	for _, m := range moved[:min(len(moved), named)] {
		list = append(list, fmt.Sprintf("%s from %s (%s)", m.Job, m.At.Format(time.DateOnly), m.At.Location()))
	}
	if len(moved) > named {
		list = append(list, fmt.Sprintf("and %d more", len(moved)-named))
	}
	return fmt.Sprintf("warning: Belfry's time zone data (%s) is older than this host's (%s), so jobs will run at the wrong local time: %s. Upgrade Belfry, or start all of its processes with --zones %s",
		tzdata.Version(), newer.Version(), strings.Join(list, ", "), folder)
}

// NoteOutdatedZonesOf is like NoteOutdatedZones for the jobs of an installation.
func (s *Session) NoteOutdatedZonesOf(ctx context.Context, r admin.Reader) {
	if warning := OutdatedZonesOf(ctx, r); warning != "" {
		s.Note("%s", warning)
	}
}

// OutdatedZonesOf returns the warning of NoteOutdatedZonesOf, or "". It ignores errors, which the command's own reads have met too.
func OutdatedZonesOf(ctx context.Context, r admin.Reader) string {
	host := tzdata.VersionOf(os.DirFS(hostZones()))
	if !tzdata.Newer(host, tzdata.Version()) {
		return ""
	}
	// The members may have followed the advice, while this command has no --zones.
	roster, _ := r.Members(ctx, members.Filter{})
	isOlder := func(version string) bool { return tzdata.Newer(host, version) }
	if len(roster.Zones) > 0 && !slices.ContainsFunc(roster.Zones, isOlder) {
		return ""
	}
	listed, _ := r.Jobs(ctx, jobs.Filter{Mention: "timezone"})
	all := make([]job.Job, len(listed))
	for i := range listed {
		all[i] = listed[i].Job.Job
	}
	return outdatedZones(all, time.Now())
}
