package auth

import (
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// Expiring returns the tokens in use that are near their expiry, as tokens.Expiring does.
func (t *Tokens) Expiring(now time.Time) []tokens.Token {
	t.mu.RLock()
	defer t.mu.RUnlock()
	all := make([]tokens.Token, 0, len(t.set.ByID))
	for id, one := range t.set.ByID {
		all = append(all, tokens.Token{Token: one, LastUsedAt: t.used[id]})
	}
	return tokens.Expiring(all, now)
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
		w.Header().Set(routes.TokenExpiresHeader, t.EndsAt.UTC().Format(time.RFC3339))
	}
}
