package secret

import (
	"context"
	"errors"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
)

// maxCertificates limits the secrets that Certificates remembers.
const maxCertificates = 1000

// Certificates remembers when the client certificates expire that runs have used. The zero value is
// ready, and safe for concurrent use.
type Certificates struct {
	mu     sync.Mutex
	byName map[string]expiry.End
}

// Note takes the value of a secret. It forgets a secret that has no certificate.
func (c *Certificates) Note(name, value string) {
	end := expiry.OfChain(expiry.CallCertificate, name, host.Certificates(value))
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.byName == nil {
		c.byName = map[string]expiry.End{}
	}
	delete(c.byName, name)
	if !end.At.IsZero() && len(c.byName) < maxCertificates {
		c.byName[name] = end
	}
}

// Ends returns all ends. It first looks up those that are near again, or the warning for a monthly job would outlast the renewal.
func (c *Certificates) Ends(ctx context.Context, from *Source, now time.Time) []expiry.End {
	for _, end := range expiry.ToReport(c.all(), now) {
		value, err := from.find(ctx, end.Name)
		if err == nil || errors.Is(err, ErrNotFound) {
			c.Note(end.Name, value)
		}
	}
	return c.all()
}

func (c *Certificates) all() []expiry.End {
	c.mu.Lock()
	defer c.mu.Unlock()
	return slices.Collect(maps.Values(c.byName))
}
