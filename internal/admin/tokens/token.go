package tokens

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/expiry"
)

// Token is a token as lists show it.
type Token struct {
	access.Token
	// LastUsedAt is up to access.UseEvery before the last use. It is zero if no use is recorded.
	LastUsedAt time.Time `json:"last_used_at,omitzero"`
}

// Named returns the token with that ID, or else those with that name, for a command that takes either. It
// leaves out expired namesakes of a valid token, which each rotation leaves behind.
func Named(all []Token, nameOrID string, now time.Time) []Token {
	if i := slices.IndexFunc(all, func(t Token) bool { return t.ID == nameOrID }); i >= 0 {
		return all[i : i+1]
	}
	named := slices.DeleteFunc(slices.Clone(all), func(t Token) bool { return t.Name != nameOrID })
	valid := slices.DeleteFunc(slices.Clone(named), func(t Token) bool { return t.Expired(now) })
	if len(valid) > 0 {
		return valid
	}
	return named
}

// inUseFor is how long a token counts as in use after its last use. It covers a program that runs once a month.
const inUseFor = 35 * 24 * time.Hour

// Expiring returns the tokens in use that are near their expiry, the first to expire first. A rotated
// token counts if it was used after its rotation, because a client still lacks the new one.
func Expiring(all []Token, now time.Time) (expiring []Token) {
	madeAt := map[string]time.Time{}
	for _, t := range all {
		madeAt[t.ID] = t.MadeAt
	}
	for _, t := range all {
		inUse := now.Sub(t.LastUsedAt) < inUseFor
		if t.ReplacedBy != "" {
			inUse = t.usedAfterRotation(madeAt[t.ReplacedBy], now)
		}
		if inUse && t.NearExpiry(now) {
			expiring = append(expiring, t)
		}
	}
	slices.SortFunc(expiring, func(a, b Token) int { return cmp.Or(a.EndsAt.Compare(b.EndsAt), cmp.Compare(a.ID, b.ID)) })
	return expiring
}

// usedAfterRotation reports whether a token that was replaced is still in use, so that some client lacks the new one.
// Clients switch during the grace period, so a use only counts for a few hours. rotatedAt is zero if the successor was
// revoked.
func (t *Token) usedAfterRotation(rotatedAt, now time.Time) bool {
	const recent = 3 * access.UseEvery
	sinceRotation := !rotatedAt.IsZero() && !t.LastUsedAt.Before(rotatedAt.Truncate(time.Second))
	return sinceRotation && now.Sub(t.LastUsedAt) < recent
}

// ScopeText describes a scope, as in "of web with team=data". It is empty if there is no limit.
func ScopeText(s access.Scope) string {
	var parts []string
	if len(s.Timers) > 0 {
		parts = append(parts, "for "+strings.Join(s.Timers, ", "))
	}
	if len(s.Clusters) > 0 {
		parts = append(parts, "of "+strings.Join(s.Clusters, ", "))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Labels)) {
		parts = append(parts, "with "+name+"="+s.Labels[name])
	}
	return strings.Join(parts, " ")
}

// RightsText describes a role and its scope for a sentence, as in `operator, only for jobs in cluster "web"`.
func RightsText(role access.Role, s access.Scope) string {
	text := string(role)
	if len(s.Timers) > 0 {
		text += fmt.Sprintf(", only for the timers of %q", strings.Join(s.Timers, ", "))
	}
	if len(s.Clusters) > 0 {
		text += fmt.Sprintf(", only for jobs in cluster %q", strings.Join(s.Clusters, ", "))
	}
	if len(s.Labels) > 0 {
		text += ", only for jobs labelled " + phrase.Pairs(s.Labels)
	}
	return text
}

// ExpiryWarnings returns a warning for each token that is in use and expires soon, with what to do about it.
func ExpiryWarnings(all []Token, now time.Time) (warnings []expiry.Warning) {
	for _, t := range Expiring(all, now) {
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
