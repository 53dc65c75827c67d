package roles

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"os"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
)

// calm reports whether up prints a banner and warnings instead of its log. It does so on a
// terminal, unless a flag asks for more.
func (c *UpCmd) calm(s *cmdutil.Session) bool {
	return s.OutTTY && s.ErrTTY && !s.JSONLog && s.Level >= slog.LevelInfo && !c.Verbose
}

// banner returns what a calm up prints when it has started. The URL of the web interface, if
// there is one, comes last and alone, so that it is easy to copy.
func (c *UpCmd) banner(brokers, url string) string {
	var b strings.Builder
	b.WriteString("Belfry is running. Ctrl-C stops it; --verbose shows the log and each run.\n\n")
	fmt.Fprintf(&b, "  Jobs    %s\n", render.OneLine(cmp.Or(strings.Join(c.Jobs, ", "), `no --jobs file; "belfry init" writes one`)))
	fmt.Fprintf(&b, "  Data    %s\n", render.OneLine(cmp.Or(c.Dir, "in memory")))
	fmt.Fprintf(&b, "  Broker  %s\n", brokers)
	if c.HostsListen != "" {
		fmt.Fprintf(&b, "  Hosts   %s\n", render.OneLine(c.HostsListen))
	}
	if zone := otherZone(); zone != "" {
		fmt.Fprintf(&b, "\nJobs without a timezone are scheduled in UTC, not in %s.\n%s.\n", render.OneLine(zone), zoneRemedy)
	}
	if url != "" {
		fmt.Fprintf(&b, "\nOpen the web interface (the URL works once; \"belfry open\" prints another):\n%s\n", url)
	}
	return b.String()
}

// noteStop tells a person who has pressed Ctrl-C what up waits for. The caller must call the
// returned function when up has ended.
func (c *UpCmd) noteStop(ctx context.Context, s *cmdutil.Session) (stop func() bool) {
	return context.AfterFunc(ctx, func() {
		s.Printf("\nStopping. Running commands get up to %s; Ctrl-C again stops at once.\n", c.Drain)
	})
}

const zoneRemedy = "For local time, set timezone in the job or under defaults in its file, or CRON_TZ in a crontab"

// logZone says that schedules do not follow TZ or the host's time zone, as those of cron do.
func logZone(log *slog.Logger) {
	if zone := otherZone(); zone != "" {
		log.Info("jobs without a timezone are scheduled in UTC, not in the local time zone. "+zoneRemedy, "local_zone", zone)
	}
}

// otherZone returns the name of the local time zone, or "" if it agrees with UTC in summer and in winter.
func otherZone() string {
	name := jobfile.OtherZone(time.Now())
	if name == "" {
		return ""
	}
	return cmp.Or(os.Getenv("TZ"), name)
}
