package tokencache

import (
	"context"
	"sync"
	"time"

	"golang.org/x/oauth2"
	"golang.org/x/sync/singleflight"
)

const (
	// maxTokens is the number of tokens at which a Cache forgets all of them.
	maxTokens = 1000
	// fetchTimeout bounds the wait for a provider.
	fetchTimeout = 30 * time.Second
)

// Cache keeps each token for half of its lifetime. It does not keep a token without an expiry.
// The zero value is ready to use, also by several goroutines.
type Cache struct {
	fetches singleflight.Group

	mu     sync.Mutex
	tokens map[string]cached
}

type cached struct {
	text               string
	fetchedAt, renewAt time.Time
}

// Get returns the token of a key. Calls that start together share one fetch, which outlasts the
// cancellation of any.
func (c *Cache) Get(ctx context.Context, key string, fetch func(context.Context) (*oauth2.Token, error)) (string, error) {
	done := c.fetches.DoChan(key, func() (any, error) {
		if token := c.load(key); time.Now().Before(token.renewAt) {
			return token.text, nil
		}
		shared, cancel := context.WithTimeout(context.WithoutCancel(ctx), fetchTimeout)
		defer cancel()
		token, err := fetch(shared)
		if err != nil {
			return "", err
		}
		if !token.Expiry.IsZero() {
			c.store(key, token)
		}
		return token.AccessToken, nil
	})
	select {
	case result := <-done:
		return result.Val.(string), result.Err
	case <-ctx.Done():
		return "", context.Cause(ctx)
	}
}

func (c *Cache) load(key string) cached {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.tokens[key]
}

func (c *Cache) store(key string, token *oauth2.Token) {
	now := time.Now().Round(0) // the monotonic clock stands still while the host is suspended
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.tokens == nil || len(c.tokens) >= maxTokens {
		c.tokens = map[string]cached{}
	}
	c.tokens[key] = cached{text: token.AccessToken, fetchedAt: now, renewAt: now.Add(token.Expiry.Sub(now) / 2)}
}

// LimitAge makes Get replace the present token of a key once it has that age.
func (c *Cache) LimitAge(key string, age time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	token := c.tokens[key]
	if limit := token.fetchedAt.Add(age); limit.Before(token.renewAt) {
		token.renewAt = limit
		c.tokens[key] = token
	}
}

// KeptFor returns how long after its fetch the present token of a key is replaced, or 0 if there is none.
func (c *Cache) KeptFor(key string) time.Duration {
	token := c.load(key)
	return token.renewAt.Sub(token.fetchedAt)
}
