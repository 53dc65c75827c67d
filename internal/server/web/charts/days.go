package charts

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/reports"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Days draws what became of the due times of each day. There must be at least one.
func Days(days []reports.Day) Columns {
	cols := make([]Column, 0, len(days))
	var due, failed, missed int64
	for i := range days {
		d := &days[i]
		cols = append(cols, Column{
			Title: fmt.Sprintf("%s: %d due, %d succeeded, %d failed, %d missed, %d skipped", d.Date, d.Due, d.Succeeded, d.Failed, d.Missed, d.Skipped),
			Parts: []Part{{"bad", float64(d.Failed)}, {"late", float64(d.Missed)}, {"good", float64(d.Succeeded)}, {"idle", float64(d.Skipped + d.Cancelled + d.Unfinished)}},
		})
		due, failed, missed = due+d.Due, failed+d.Failed, missed+d.Missed
	}
	top := roundTop(highestOf(cols))
	chart := columnsOf(cols, top, 120, fmt.Sprintf("Due times of each day: %d in all, %d failed, %d missed.", due, failed, missed))
	chart.Unit = "due times per day"
	chart.Scale = []string{view.Grouped(int(top)), view.Grouped(int(top / 2)), "0"}
	chart.Ticks = []string{days[0].Date, days[len(days)-1].Date}
	return chart
}
