package tokens

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Set has the tokens that follow from the records of the access topic.
//
// A rotation writes a token's record again, from a copy that it has read before. That record
// undoes neither a revocation nor a shorter grace period that was written in between.
type Set struct {
	ByID map[string]access.Token
	// revoked has the IDs with an access.Revocation.
	revoked map[string]bool
	// deleted has those with a tombstone, which is all that release 0.7 writes to revoke a token.
	deleted map[string]bool
}

// NewSet returns an empty set.
func NewSet() *Set {
	return &Set{ByID: map[string]access.Token{}, revoked: map[string]bool{}, deleted: map[string]bool{}}
}

// Apply updates the set with the next record of the access topic, which creates, rotates or revokes a token. It
// ignores records about other things. An unreadable record removes the token that it replaces.
func (s *Set) Apply(key string, value []byte) {
	if id, ok := strings.CutPrefix(key, access.RevocationKeyPrefix); ok {
		s.revoked[id] = true
		delete(s.ByID, id)
		if value == nil { // see access.MaxRevocations
			delete(s.revoked, id)
			delete(s.deleted, id)
		}
		return
	}
	if strings.HasPrefix(key, "~") || s.revoked[key] {
		return
	}
	before := s.ByID[key]
	delete(s.ByID, key)
	if value == nil {
		s.deleted[key] = true
		return
	}
	t, err := topic.DecodeToken(value)
	if err != nil || t.ID != key {
		return
	}
	rotated := t.ReplacedBy != ""
	if rotated && s.deleted[key] {
		return
	}
	if rotated && before.Expired(t.EndsAt) {
		t.EndsAt = before.EndsAt
	}
	delete(s.deleted, key) // a move can bring back a token that an earlier move has removed
	s.ByID[key] = t
}
