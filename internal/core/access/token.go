package access

import (
	"crypto/sha256"
	"crypto/subtle"
	"encoding/base64"
	"encoding/hex"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"
)

const (
	// MaxScope limits the clusters, and the labels, of a token's scope.
	MaxScope = 100
	// MaxName limits the name of a token, in bytes.
	MaxName = 100
	// MaxTokens limits the number of tokens.
	MaxTokens = 10_000

	// TokenBytes is the number of random bytes for a token: its ID and 256
	// secret bits.
	TokenBytes = tokenID + tokenSecret

	maxJobName  = 200
	tokenMark   = "belfry_"
	tokenID     = 8  // bytes
	tokenSecret = 32 // bytes
)

// Token is a record in the topic "access". It says what the holder of the token
// may do. It contains the hash of the token's text; the text itself is not
// stored.
type Token struct {
	V int `json:"v"`
	// ID is public. It is the key of the record.
	ID   string `json:"id" bound:"id"`
	Name string `json:"name" bound:"maxWho"`
	// Hash is the SHA-256 of the whole text, in hexadecimal.
	Hash  string `json:"hash,omitempty" bound:"key"`
	Role  Role   `json:"role" bound:"word"`
	Scope Scope  `json:"scope,omitzero"`

	MadeAt time.Time `json:"made_at"`
	MadeBy string    `json:"made_by,omitempty" bound:"maxWho"`
	// EndsAt is when the token expires, or zero if it never does.
	EndsAt time.Time `json:"ends_at,omitzero"`
	// ReplacedBy is the ID of the token that a rotation has made in its place.
	ReplacedBy string `json:"replaced_by,omitempty" bound:"id"`

	Unknown map[string]any `json:",embed"`
}

const (
	// UseKeyPrefix and the ID of a token are the key of its Use. Earlier releases take such a record for an
	// unreadable token, which they ignore.
	UseKeyPrefix = "~used/"
	// UseEvery is how often the use of a token is recorded at most.
	UseEvery = time.Hour
)

// Use is the record of when a server last accepted a token. It is not part of the token's record, because
// writing that again could undo a revocation.
type Use struct {
	V  int       `json:"v"`
	At time.Time `json:"at"`
}

// RevocationKeyPrefix and the ID of a token are the key of its Revocation. Earlier releases ignore it like a Use.
const RevocationKeyPrefix = "~revoked/"

// MaxRevocations is how many Revocation records are kept. One only matters while a rotation that began before it is under way.
const MaxRevocations = 1000

// Revocation is the record that ends a token for good. A tombstone is not enough, because
// compaction removes it if a concurrent rotation writes the token's record again.
type Revocation struct {
	V  int       `json:"v"`
	At time.Time `json:"at"`
}

// NoTokenError means that there is no token with the ID.
type NoTokenError struct{ ID string }

// Error implements error.
func (e *NoTokenError) Error() string {
	return fmt.Sprintf("there is no token %q, or it was revoked", e.ID)
}

// ErrToken means that a text is not a valid token. It does not say why.
var ErrToken = errors.New("the token is not valid: it was revoked, has expired, or was mistyped")

// NewToken returns a token and its text, made from random bytes. It returns an
// error if the name, the role or the scope is invalid.
func NewToken(t Token, chance [TokenBytes]byte) (Token, string, error) {
	switch _, err := ParseRole(string(t.Role)); {
	case err != nil && t.Role != Timers:
		return Token{}, "", err
	case (t.Role == Timers) != (len(t.Scope.Timers) > 0) || len(t.Scope.Timers) > MaxScope:
		return Token{}, "", fmt.Errorf("the timers role needs the names of 1 to %d jobs. Other roles do not accept job names", MaxScope)
	case slices.ContainsFunc(t.Scope.Timers, func(job string) bool { return job == "" || len(job) > maxJobName || strings.ContainsAny(job, "*? ") }):
		return Token{}, "", errors.New("the role timers needs the exact names of its jobs")
	case t.Name == "" || len(t.Name) > MaxName || strings.ContainsFunc(t.Name, func(r rune) bool { return r < ' ' || r == 0x7f }):
		return Token{}, "", fmt.Errorf("a token needs a name of 1 to %d bytes without control characters", MaxName)
	case len(t.Scope.Clusters) > MaxScope || len(t.Scope.Labels) > MaxScope:
		return Token{}, "", fmt.Errorf("a token is limited to at most %d clusters and %d labels", MaxScope, MaxScope)
	case !t.EndsAt.IsZero() && !t.EndsAt.After(t.MadeAt):
		return Token{}, "", fmt.Errorf("the token would expire at %s, before it begins", t.EndsAt.Format(time.RFC3339))
	}
	t.ID = hex.EncodeToString(chance[:tokenID])
	text := tokenMark + t.ID + "_" + base64.RawURLEncoding.EncodeToString(chance[tokenID:])
	t.Hash = hashOf(text)
	return t, text, nil
}

// IDOf returns the ID in a token's text, or false if it is not a token.
func IDOf(text string) (string, bool) {
	rest, ok := strings.CutPrefix(text, tokenMark)
	id, secret, cut := strings.Cut(rest, "_")
	return id, ok && cut && len(id) == hex.EncodedLen(tokenID) &&
		len(secret) == base64.RawURLEncoding.EncodedLen(tokenSecret)
}

// Valid reports whether the text belongs to the token and the token has not
// expired at now. The comparison takes the same time for every text.
func (t *Token) Valid(text string, now time.Time) bool {
	same := subtle.ConstantTimeCompare([]byte(t.Hash), []byte(hashOf(text))) == 1
	return same && !t.Expired(now)
}

// Expired reports whether the token has expired at now.
func (t *Token) Expired(now time.Time) bool { return !t.EndsAt.IsZero() && !now.Before(t.EndsAt) }

// maxWarning is how long before its expiry a long-lived token is warned of.
const maxWarning = 14 * 24 * time.Hour

// NearExpiry reports whether now is within 14 days of the token's expiry, before or after it. For a
// short-lived token that span is a third of its life, or it would be warned of from the start.
func (t *Token) NearExpiry(now time.Time) bool {
	span := min(maxWarning, t.EndsAt.Sub(t.MadeAt)/3)
	return !t.EndsAt.IsZero() && t.EndsAt.Sub(now).Abs() <= span
}

// Principal returns the principal for requests with this token.
func (t *Token) Principal() Principal {
	return Principal{Name: "token:" + t.Name, Role: t.Role, Scope: t.Scope}
}

func hashOf(text string) string {
	sum := sha256.Sum256([]byte(text))
	return hex.EncodeToString(sum[:])
}

// LooksLikeToken reports whether a text begins as all tokens of Belfry do.
func LooksLikeToken(text string) bool { return strings.HasPrefix(text, tokenMark) }
