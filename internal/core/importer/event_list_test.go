package importer_test

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/importer"
)

func TestTimerBecomesOneJob(t *testing.T) {
	after := time.Date(2027, 1, 4, 0, 0, 0, 0, time.UTC)
	for _, c := range []struct {
		lines    []string
		schedule string // empty if the timer still needs several jobs
	}{
		{[]string{"Mon..Fri 07:30", "*-*-* 08:00"}, "30 7 * * mon-fri; 0 8 * * *"},
		{[]string{"07:00", "08:00"}, "0 7-8 * * *"},
		{[]string{"Mon 07,08:00", "Mon,Tue 08,09:00", "*-02-30"}, "0 7-8 * * mon; 0 8-9 * * mon-tue"},
		{[]string{"Mon 07:30:15", "08:00", "2027-01-05 09:10"}, "15 30 7 * * mon; 0 8 * * *; @at 2027-01-05T09:10:00Z"},
		{[]string{"07:30 Europe/Berlin", "08:00 UTC"}, ""},
		{[]string{"Fri *-*-13 07:30", "08:00"}, ""},
	} {
		h := service("ExecStart=/bin/true").add(units+"a.timer", "[Timer]\nOnCalendar="+strings.Join(c.lines, "\nOnCalendar="))
		table, err := importer.Read(importer.NewHost(h).Files(), importer.Options{Cluster: "web", ScheduleLists: true})
		require.NoError(t, err)
		jobs := requireSameJobs(t, table)
		require.Equal(t, dueTimes(t, timerJobs(t, c.lines, "UTC"), after), dueTimes(t, jobs, after), c.lines)
		if c.schedule == "" {
			require.Len(t, jobs, 2, c.lines)
			require.Contains(t, table.Notes[0], "These times need 2 jobs")
			continue
		}
		require.Len(t, jobs, 1, c.lines)
		require.Equal(t, c.schedule, jobs[0].Schedule)
		require.Empty(t, table.Notes)
	}
}
