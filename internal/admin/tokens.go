package admin

import (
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
