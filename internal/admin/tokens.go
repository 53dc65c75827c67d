package admin

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/access"
)

// Token is a token as lists show it.
type Token struct {
	access.Token
	// LastUsedAt is up to access.UseEvery before the last use. It is zero if no use is recorded.
	LastUsedAt time.Time `json:"last_used_at,omitzero"`
}

// TokenExpiresHeader is in the responses to a token that expires soon, or that was rotated. It has that time in RFC 3339.
const TokenExpiresHeader = "Belfry-Token-Expires" //nolint:gosec // the name of a header

// DefaultGrace is the default of Rotation.Grace.
const DefaultGrace = 24 * time.Hour

// ParseGrace reads a grace period, such as 0, 1h or 7d.
func ParseGrace(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil && d >= 0 {
		return d, nil
	}
	if d, ok := ParseSpan(text); ok {
		return d, nil
	}
	return 0, fmt.Errorf("%.40q is not a duration such as 0, 1h or 7d", text)
}

// Rotation says how a token is replaced.
type Rotation struct {
	// Grace is how long the old token keeps working. It never works longer than it would have.
	Grace time.Duration
	// EndsAt is when the new token expires. If it is zero, the new token is valid for as long as the old one was.
	EndsAt time.Time
}

// Rotated is the result of a rotation.
type Rotated struct {
	access.Token
	// Text is the new token, which is not stored.
	Text string `json:"token"`
	// Replaces is the ID of the old token, and ReplacedEndsAt is when that expires.
	Replaces       string    `json:"replaces"`
	ReplacedEndsAt time.Time `json:"replaced_ends_at"`
	// Shortened are the tokens of earlier rotations whose grace period now ends sooner.
	Shortened []ShortenedToken `json:"shortened,omitempty"`
}

// ShortenedToken is an earlier token with its new expiry.
type ShortenedToken struct {
	ID     string    `json:"id"`
	EndsAt time.Time `json:"ends_at"`
}

// TokensNamed returns the token with that ID, or else those with that name. It leaves out expired
// namesakes of a valid token, which each rotation leaves behind.
func TokensNamed(all []Token, nameOrID string, now time.Time) []Token {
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

// ExpiringTokens returns the tokens in use that are near their expiry, the first to expire first. A rotated
// token counts if it was used after its rotation, because a client still lacks the new one.
func ExpiringTokens(all []Token, now time.Time) (expiring []Token) {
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

// usedAfterRotation reports whether a rotated token seems to have a holder still. Holders switch during the grace period,
// so a use only counts for a few hours. rotatedAt is zero if the successor was revoked.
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

// RightsText describes a role and its scope for use in a sentence.
func RightsText(role access.Role, s access.Scope) string {
	text := string(role)
	if len(s.Timers) > 0 {
		text += fmt.Sprintf(", only for the timers of %q", strings.Join(s.Timers, ", "))
	}
	if len(s.Clusters) > 0 {
		text += fmt.Sprintf(", only for jobs in cluster %q", strings.Join(s.Clusters, ", "))
	}
	if len(s.Labels) > 0 {
		text += ", only for jobs labelled " + PairsText(s.Labels)
	}
	return text
}
