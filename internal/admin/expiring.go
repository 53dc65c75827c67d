package admin

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
)

// Expiring is what ends soon or has ended, and then stops work.
type Expiring struct {
	Warnings []expiry.Warning    `json:"warnings" doc:"The first 8 of each kind, the earliest first. Only admins see tokens."`
	Totals   map[expiry.Kind]int `json:"totals" doc:"The number of warnings of each kind."`
}

// ToPrint returns the warnings without those of join files, which are printed as problems. more counts those that are not listed.
func (e *Expiring) ToPrint() (warnings []expiry.Warning, more int) {
	for _, w := range e.Warnings {
		if w.Kind != expiry.JoinFile {
			warnings = append(warnings, w)
		}
	}
	for kind, n := range e.Totals {
		if kind != expiry.JoinFile {
			more += n
		}
	}
	return warnings, more - len(warnings)
}

// AccessEnds is what the access topic contributes to an expiry.List.
type AccessEnds struct {
	Tokens, JoinFiles []expiry.Warning
	Servers           []expiry.Report
}

// TokenWarnings describes the ExpiringTokens.
func TokenWarnings(all []Token, now time.Time) (warnings []expiry.Warning) {
	for _, t := range ExpiringTokens(all, now) {
		remedy := fmt.Sprintf(`Replace it with "belfry token rotate %s", or revoke it.`, t.ID)
		if t.ReplacedBy != "" {
			remedy = "It was rotated, so give its holder the new token."
		}
		warnings = append(warnings, expiry.Warning{
			Kind: expiry.Token, What: fmt.Sprintf("token %q", t.Name), At: t.EndsAt, Effect: "the requests of its holder are refused", Remedy: remedy,
			Jobs: t.Scope.Timers[:min(len(t.Scope.Timers), expiry.MaxJobs)], JobCount: len(t.Scope.Timers),
		})
	}
	return warnings
}

// JoinFileWarnings describes the join files that expire within host.WarnBefore.
func JoinFileWarnings(r *host.Registry, now time.Time) (warnings []expiry.Warning) {
	for _, h := range r.Sorted() {
		if h.NearExpiry(now) {
			warnings = append(warnings, expiry.Warning{
				Kind: expiry.JoinFile, What: "join file of host " + h.Name, At: h.EndsAt,
				Effect: "the host cannot run the jobs of cluster " + h.Cluster, Remedy: h.RenewAdvice(),
			})
		}
	}
	return warnings
}

// CalendarEndedText explains JobStatus.CalendarEnded.
func CalendarEndedText(calendar string) string {
	return fmt.Sprintf("the calendar %q has no further day on which the job is due", calendar)
}
