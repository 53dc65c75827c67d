package tokens

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/periods"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// DefaultGrace is the default of Rotation.Grace.
const DefaultGrace = 24 * time.Hour

// ParseGrace reads how long a replaced token or join file keeps working, such as 0, 1h or 7d.
func ParseGrace(text string) (time.Duration, error) {
	if d, err := time.ParseDuration(text); err == nil && d >= 0 {
		return d, nil
	}
	if d, ok := periods.ParseSpan(text); ok {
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
