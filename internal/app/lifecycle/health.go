package lifecycle

import (
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/telemetry/readiness"
)

// Health collects the reasons why a process is not ready, for /readyz. It remembers no answer, and asks all its checks
// each time. The zero value is ready to use, and safe for concurrent use.
type Health struct {
	mu     sync.Mutex
	checks []*Check
}

// Check is the readiness of one thing in a process, such as a role, the embedded broker, or the start itself.
type Check struct {
	mu      sync.Mutex
	reasons func(now time.Time) []readiness.Reason
}

// Add adds a check, which says that name is starting until its Observe is called. The process is thus not ready between
// the launch of a role and the moment at which the role reports its own state.
func (h *Health) Add(name string) *Check {
	starting := readiness.Role{Name: name, StartedAt: time.Now()}
	c := &Check{reasons: starting.Reasons}
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checks = append(h.checks, c)
	return c
}

// Remove removes the check of something that ends before the process does, so that it no longer affects /readyz.
func (h *Health) Remove(c *Check) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.checks = slices.DeleteFunc(h.checks, func(other *Check) bool { return other == c })
}

// Observe sets the function that answers for the check from now on. reasons returns why the thing is not ready, or nil.
// It is called for each request of /readyz, and must not block.
func (c *Check) Observe(reasons func(now time.Time) []readiness.Reason) {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.reasons = reasons
}

// Status asks all checks, and returns the answer of /readyz. The process is ready if none of them gives a reason.
func (h *Health) Status(now time.Time) readiness.Answer {
	h.mu.Lock()
	checks := slices.Clone(h.checks)
	h.mu.Unlock()
	var all []readiness.Reason
	for _, c := range checks {
		c.mu.Lock()
		reasons := c.reasons
		c.mu.Unlock()
		all = append(all, reasons(now)...)
	}
	return readiness.NewResponse(all)
}
