package auth

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestUseIsRecordedOnceAnHour(t *testing.T) {
	tokens, now := NewTokens(), time.Date(2026, 11, 29, 2, 0, 0, 0, time.UTC)
	require.True(t, tokens.claimUse("a", now))
	require.False(t, tokens.claimUse("a", now.Add(59*time.Minute)))
	require.True(t, tokens.claimUse("a", now.Add(time.Hour)))

	value, err := topic.Marshal(access.Use{V: topic.Version, At: now})
	require.NoError(t, err)
	tokens.apply(access.UseKeyPrefix+"b", value)
	require.False(t, tokens.claimUse("b", now.Add(time.Minute)), "another server has recorded it")
	tokens.apply(access.UseKeyPrefix+"b", nil)
	require.NotContains(t, tokens.used, "b")
}
