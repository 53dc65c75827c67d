package kafka

import (
	"context"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

const (
	// fetchTimeout limits one attempt to get a credential, and fetchPause is the time
	// before the next one.
	fetchTimeout = 15 * time.Second
	fetchPause   = time.Second

	// loginWait is how long a login waits for a credential; the fetch continues after
	// that. renewalWait replaces it while the old credential is still valid.
	loginWait   = 3 * time.Second
	renewalWait = 500 * time.Millisecond

	// renewUndated is when a credential is renewed that does not say when it expires.
	renewUndated = time.Minute
)

// CredentialError means that there is no credential that brokers accept. Its text names
// the setting to check, and contains no secret.
type CredentialError struct {
	text        string
	unavailable bool // the issuer does not answer, so waiting may help
}

func (e *CredentialError) Error() string { return e.text }

// Temporary makes franz-go keep its records and retry, because a credential can be
// replaced while the process runs.
func (*CredentialError) Temporary() bool { return true }

// credential is an OAuth token, or the keys of AWS with their session token.
type credential struct {
	token                string
	accessKey, secretKey string
	expires              time.Time // zero if unknown
}

// fetchFunc gets a new credential. Its errors are of type *CredentialError.
type fetchFunc func(context.Context) (credential, error)

// CredentialCache holds the credential of a process, which has dozens of connections.
// A login after half of its lifetime renews it, so that the issuer may be down for the
// other half. The zero value is ready, and safe for concurrent use.
type CredentialCache struct {
	mu       sync.Mutex
	current  *credential
	renewAt  time.Time
	fetching chan struct{} // closed when the running fetch ends; nil if there is none
	began    time.Time     // of the latest fetch
	ended    time.Time
	err      error

	scram scramKeys
}

// get returns a credential that has not expired. issuer names where fetch gets it.
func (c *CredentialCache) get(ctx context.Context, issuer string, fetch fetchFunc, log kgo.Logger) (credential, error) {
	if done, wait := c.start(fetch, log); wait > 0 {
		timer := time.NewTimer(wait)
		defer timer.Stop()
		select {
		case <-done:
		case <-timer.C:
		case <-ctx.Done():
			return credential{}, ctx.Err()
		}
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	switch {
	case c.valid():
		return *c.current, nil
	case c.err != nil:
		return credential{}, c.err
	case c.fetching == nil:
		return credential{}, &CredentialError{text: "the credential from " + issuer + " has expired: renew it there, and check this host's clock"}
	}
	return credential{}, &CredentialError{text: issuer + " does not answer: check that this host can reach it", unavailable: true}
}

func (c *CredentialCache) valid() bool {
	// Round drops the monotonic clock, which stands still while the host is suspended.
	return c.current != nil && (c.current.expires.IsZero() || time.Now().Round(0).Before(c.current.expires))
}

// start starts a fetch if one is due. It returns how long to wait for the running one.
func (c *CredentialCache) start(fetch fetchFunc, log kgo.Logger) (done <-chan struct{}, wait time.Duration) {
	c.mu.Lock()
	defer c.mu.Unlock()
	now := time.Now()
	if c.fetching == nil && !now.Before(c.renewAt) && now.Sub(c.ended) >= fetchPause {
		c.fetching, c.began = make(chan struct{}), now
		go c.renew(fetch, log)
	}
	switch {
	case c.fetching == nil:
		return nil, 0
	case c.valid():
		return c.fetching, renewalWait - now.Sub(c.began)
	}
	return c.fetching, loginWait
}

// renew has its own context, because other clients wait for it too.
func (c *CredentialCache) renew(fetch fetchFunc, log kgo.Logger) {
	ctx, cancel := context.WithTimeout(context.Background(), fetchTimeout)
	defer cancel()
	fresh, err := fetch(ctx)
	c.mu.Lock()
	defer c.mu.Unlock()
	close(c.fetching)
	c.fetching, c.ended, c.err = nil, time.Now(), err
	if err != nil {
		if c.valid() {
			log.Log(kgo.LogLevelWarn, "renewing the credential for Kafka failed; the old one is still valid", "expires", c.current.expires, "error", err)
		}
		return
	}
	after := renewUndated
	if !fresh.expires.IsZero() {
		after = time.Until(fresh.expires) / 2
	}
	c.current, c.renewAt = &fresh, c.ended.Add(after).Round(0)
}

// renewSoon has the next login renew the credential, because a broker has refused it.
func (c *CredentialCache) renewSoon() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.renewAt = time.Time{}
}
