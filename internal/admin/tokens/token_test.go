package tokens_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestWhichTokensAreWarnedOf(t *testing.T) {
	const day = 24 * time.Hour
	now := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	for name, c := range map[string]struct {
		life, left, unused time.Duration
		replacedBy         string
		warned             bool
	}{
		"15 days left":         {life: 90 * day, left: 15 * day},
		"14 days left":         {life: 90 * day, left: 14 * day, warned: true},
		"expired last week":    {life: 90 * day, left: -7 * day, unused: 7 * day, warned: true},
		"expired long ago":     {life: 90 * day, left: -15 * day, unused: 15 * day},
		"used monthly":         {life: 90 * day, left: day, unused: 31 * day, warned: true},
		"no longer used":       {life: 90 * day, left: day, unused: 40 * day},
		"rotated":              {life: 90 * day, left: day, replacedBy: "next"},
		"short-lived, and new": {life: day, left: 23 * time.Hour},
		"short-lived, and old": {life: day, left: 7 * time.Hour, warned: true},
	} {
		token := access.Token{MadeAt: now.Add(c.left - c.life), EndsAt: now.Add(c.left), ReplacedBy: c.replacedBy}
		all := []tokens.Token{
			{Token: token, LastUsedAt: now.Add(-c.unused)},
			{Token: token}, // never used
			{Token: access.Token{MadeAt: now}, LastUsedAt: now}, // never expires
		}
		require.Equal(t, c.warned, len(tokens.Expiring(all, now)) > 0, name)
		require.Empty(t, tokens.Expiring(all[1:], now), name)
	}
}

func TestRotatedTokenIsWarnedOfWhileItIsUsed(t *testing.T) {
	rotated := time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC)
	warned := func(used, now time.Duration) bool {
		old := access.Token{MadeAt: rotated.AddDate(0, -3, 0), EndsAt: rotated.Add(tokens.DefaultGrace), ReplacedBy: "next"}
		all := []tokens.Token{{Token: old, LastUsedAt: rotated.Add(used)}, {Token: access.Token{ID: "next", MadeAt: rotated}}}
		return len(tokens.Expiring(all, rotated.Add(now))) > 0
	}
	require.False(t, warned(-time.Minute, time.Hour), "not used since")
	require.True(t, warned(9*time.Hour, 10*time.Hour))
	require.False(t, warned(time.Hour, 10*time.Hour), "its holder has switched")
}
