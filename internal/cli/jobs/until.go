package jobs

import (
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
)

// untilFlags say when a pause or a mute ends.
type untilFlags struct {
	Until cmdutil.TimeFlag `placeholder:"TIME" help:"End at this time, such as 06:00, monday or '2027-01-04 08:00'."`
	For   *string          `placeholder:"DURATION" help:"End after this long, such as 90m or 2d."`
}

// end returns the time that the flags name, or zero if there are none.
func (f *untilFlags) end(now time.Time) (time.Time, error) {
	if f.For == nil {
		return f.Until.Later(now)
	}
	if f.Until.Text != "" {
		return time.Time{}, cmdutil.UsageError(errors.New("use --until or --for, not both"))
	}
	d, ok := periods.ParseSpan(*f.For)
	if !ok {
		return time.Time{}, cmdutil.UsageError(fmt.Errorf("--for %.60q is not a duration above zero; write one such as 90m or 2d", *f.For))
	}
	return now.Add(d).Round(time.Second), nil // as it is printed
}
