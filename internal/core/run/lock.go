package run

import (
	"strings"
	"time"
)

// The signals between a job and a lock. Each has a whole list of tickets, so repeating it does no harm.
const (
	// SignalLockWants lists the tickets of a job. The lock drops all others of that job.
	SignalLockWants SignalKind = "lock_wants"
	// SignalLockGrants lists those of them that hold a permit.
	SignalLockGrants SignalKind = "lock_grants"
)

// lockPrefix begins no name of a job.
const lockPrefix = "lock:"

// LockKey returns what stands for a lock where records have the name of a job. Like that name, it
// decides the shard.
func LockKey(name string) string { return lockPrefix + name }

// LockOf is the reverse of LockKey. It returns false for the name of a job.
func LockOf(key string) (name string, ok bool) { return strings.CutPrefix(key, lockPrefix) }

// Ticket is the place of one attempt in the queue of a lock.
type Ticket struct {
	// Number is unique within the job, and is never used again.
	Number int64  `json:"number" bound:"count"`
	Job    string `json:"job" bound:"job.MaxName"`
	Run    ID     `json:"run"`
	// Since is when the attempt began to wait, and gives the order.
	Since time.Time `json:"since"`
	// Permits is how many holders its job allows.
	Permits int `json:"permits" bound:"small"`
	// Fence is zero until the ticket holds a permit. It rises with each grant of the lock.
	Fence int64 `json:"fence,omitzero" bound:"count"`
}

// Granted reports whether t holds a permit.
func (t Ticket) Granted() bool { return t.Fence > 0 }
