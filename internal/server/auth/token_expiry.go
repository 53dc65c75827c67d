package auth

import (
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// Expiring returns the tokens in use that are near their expiry, as admin.ExpiringTokens does.
func (t *Tokens) Expiring(now time.Time) []admin.Token {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := make([]admin.Token, 0, len(t.set.ByID))
	for id, one := range t.set.ByID {
		all = append(all, admin.Token{Token: one, LastUsedAt: t.used[id]})
	}
	return admin.ExpiringTokens(all, now)
}

// announceExpiry tells the holder of a bearer token that it will stop working soon.
func (g *Authenticator) announceExpiry(w http.ResponseWriter, r *http.Request) {
	text, _ := bearerToken(r)
	if !access.LooksLikeToken(text) {
		return
	}
	now := g.o.Now()
	t, _ := g.o.Tokens.Find(text, now) // it has just been accepted
	if t.NearExpiry(now) || t.ReplacedBy != "" {
		w.Header().Set(admin.TokenExpiresHeader, t.EndsAt.UTC().Format(time.RFC3339))
	}
}
