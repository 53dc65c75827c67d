package tokens

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Writer creates, rotates and revokes tokens on behalf of one principal.
type Writer struct{ author *change.Author }

// NewWriter returns the writer of an author.
func NewWriter(author *change.Author) *Writer { return &Writer{author: author} }

// CreateToken creates a token with the name, role, scope and end of t. It also returns the token's
// text, of which only a hash is stored. It needs an admin without a scope.
func (w *Writer) CreateToken(ctx context.Context, t access.Token) (access.Token, string, error) {
	have, err := w.tokens(ctx)
	if err != nil {
		return access.Token{}, "", err
	}
	for _, cluster := range t.Scope.Clusters {
		err := job.CheckCluster(cluster)
		if err != nil && cluster != "" { // "--cluster ," makes a token for no cluster
			return access.Token{}, "", change.Invalid("", "clusters", err.Error(), "")
		}
	}
	t, text, err := w.newToken(t, len(have))
	if err != nil {
		return access.Token{}, "", err
	}
	record, err := w.tokenRecord(&t)
	if err != nil {
		return access.Token{}, "", err
	}
	return t, text, w.writeTokens(ctx, audit.TokenMake, nil, &t, record)
}

// RotateToken creates a token with the name, role and scope of another, and writes the old one again with an expiry at the
// end of the grace period. If the old token is revoked meanwhile, it revokes the new one too.
func (w *Writer) RotateToken(ctx context.Context, id string, r Rotation) (Rotated, error) {
	have, err := w.tokens(ctx)
	if err != nil {
		return Rotated{}, err
	}
	old, err := tokenWithID(have, id)
	switch {
	case err != nil:
		return Rotated{}, err
	case r.Grace < 0:
		return Rotated{}, change.Invalid("", "grace", "is negative", "")
	case old.ReplacedBy != "":
		return Rotated{}, change.Invalid("", "token", "was already replaced by "+old.ReplacedBy, "rotate that one, or create a new token")
	}
	now := w.author.Instant()
	next := access.Token{Name: old.Name, Role: old.Role, Scope: old.Scope, EndsAt: r.EndsAt}
	if next.EndsAt.IsZero() && !old.EndsAt.IsZero() {
		next.EndsAt = now.Add(old.EndsAt.Sub(old.MadeAt)).Round(time.Second)
	}
	next, text, err := w.newToken(next, len(have))
	if err != nil {
		return Rotated{}, err
	}
	old.ReplacedBy = next.ID
	end := now.Add(r.Grace).Truncate(time.Second)
	if !old.Expired(end) {
		old.EndsAt = end
	}
	var records []*kgo.Record
	predecessors := predecessorsEndedAt(end, have, old.ID)
	written := append([]access.Token{next, old}, predecessors...)
	for _, t := range written {
		record, err := w.tokenRecord(&t)
		if err != nil {
			return Rotated{}, err
		}
		records = append(records, record)
	}
	if err := w.writeTokens(ctx, audit.TokenMake, &old, &next, records...); err != nil {
		return Rotated{}, err
	}
	if have, err = w.restoreOverwritten(ctx, written[1:]); err != nil {
		return Rotated{}, fmt.Errorf("checking the rotation: %w. To get a usable token, rotate %s", err, next.ID)
	}
	if old, err = tokenWithID(have, id); err != nil { // a token that was revoked meanwhile gets no successor
		return Rotated{}, errors.Join(err, w.RevokeToken(ctx, next.ID))
	}
	rotated := Rotated{Token: next, Text: text, Replaces: old.ID, ReplacedEndsAt: old.EndsAt}
	rotated.Hash = ""
	for _, t := range predecessors {
		rotated.Shortened = append(rotated.Shortened, ShortenedToken{ID: t.ID, EndsAt: t.EndsAt})
	}
	return rotated, nil
}

// restoreOverwritten repairs a race after a rotation has written old tokens again. If somebody revoked
// one of them or shortened its grace period in between, it writes that change once more, because
// compaction only keeps a token's last record. It returns all tokens.
func (w *Writer) restoreOverwritten(ctx context.Context, rewritten []access.Token) ([]Token, error) {
	for {
		have, err := w.tokens(ctx)
		if err != nil {
			return nil, err
		}
		var records []*kgo.Record
		var shortened []access.Token
		for _, written := range rewritten {
			current, missing := tokenWithID(have, written.ID)
			switch {
			case missing != nil:
				records = append(records, w.revocationRecords(written.ID)...)
			case current.EndsAt.Before(written.EndsAt):
				record, err := w.tokenRecord(&current)
				if err != nil {
					return nil, err
				}
				records = append(records, record)
				shortened = append(shortened, current)
			}
		}
		if len(records) == 0 {
			return have, nil
		}
		if err := w.author.Write(ctx, records...); err != nil {
			return nil, err
		}
		rewritten = shortened // these records can overwrite a revocation too
	}
}

// predecessorsEndedAt returns the tokens that the one with that ID has replaced, directly or not, and that would outlive
// end, with that as their expiry. After a leak, the first token of two rotations must not keep its longer grace period.
func predecessorsEndedAt(end time.Time, all []Token, id string) (shortened []access.Token) {
	for range all { // records that were written by hand can form a cycle
		i := slices.IndexFunc(all, func(t Token) bool { return t.ReplacedBy == id })
		if i < 0 {
			break
		}
		t := all[i].Token
		if !t.Expired(end) {
			t.EndsAt = end
			shortened = append(shortened, t)
		}
		id = t.ID
	}
	return shortened
}

// RevokeToken ends a token at once, or returns an *access.NoTokenError. It needs an admin without a scope.
func (w *Writer) RevokeToken(ctx context.Context, id string) error {
	have, err := w.tokens(ctx)
	if err != nil {
		return err
	}
	t, err := tokenWithID(have, id)
	if err != nil {
		return err
	}
	return w.writeTokens(ctx, audit.TokenRevoke, &t, nil, append(w.revocationRecords(id), w.roomForRevocation(ctx)...)...)
}

// roomForRevocation returns the tombstones that delete the oldest records of revocations, so that
// one more stays within access.MaxRevocations. Each of their tokens is deleted again first, in
// case a rotation that was interrupted has left its record.
func (w *Writer) roomForRevocation(ctx context.Context) (records []*kgo.Record) {
	ids, _ := Revocations(ctx, w.author.Topics) // the revocation matters more, and the next one makes room
	name := w.author.Topics.Names.Access()
	for _, id := range ids[:max(0, len(ids)+1-access.MaxRevocations)] {
		records = append(records, &kgo.Record{Topic: name, Key: []byte(id)}, &kgo.Record{Topic: name, Key: []byte(access.RevocationKeyPrefix + id)})
	}
	return records
}

// revocationRecords returns the records that revoke a token: a lasting note of the revocation, which a
// concurrent rotation cannot undo, and tombstones for the token and its last use.
func (w *Writer) revocationRecords(id string) []*kgo.Record {
	name := w.author.Topics.Names.Access()
	value, _ := topic.Marshal(access.Revocation{V: topic.Version, At: w.author.Instant()}) // never fails
	return []*kgo.Record{
		{Topic: name, Key: []byte(access.RevocationKeyPrefix + id), Value: value},
		{Topic: name, Key: []byte(id)},
		{Topic: name, Key: []byte(access.UseKeyPrefix + id)},
	}
}

// tokens reads all tokens that are not revoked, after checking that the principal is an admin without a scope.
func (w *Writer) tokens(ctx context.Context) ([]Token, error) {
	if err := w.author.Who.MayAll(access.Admin); err != nil {
		return nil, err
	}
	return Read(ctx, w.author.Topics)
}

// tokenWithID returns the token with that ID from a list, or an *access.NoTokenError.
func tokenWithID(all []Token, id string) (access.Token, error) {
	i := slices.IndexFunc(all, func(t Token) bool { return t.ID == id })
	if i < 0 {
		return access.Token{}, &access.NoTokenError{ID: id}
	}
	return all[i].Token, nil
}

// newToken gives t a random secret, an ID and its author, and returns it with the text that its holder sends.
// It refuses an invalid token, and any if the existing ones have reached the limit.
func (w *Writer) newToken(t access.Token, existing int) (access.Token, string, error) {
	var chance [access.TokenBytes]byte
	_, _ = rand.Read(chance[:]) // never fails
	t.MadeAt, t.MadeBy = w.author.Instant(), w.author.Who.Name
	t, text, err := access.NewToken(t, chance)
	if err != nil {
		return access.Token{}, "", &change.InvalidError{Problems: job.Problems{{Message: err.Error()}}}
	}
	if existing >= access.MaxTokens {
		return access.Token{}, "", &change.InvalidError{Problems: job.Problems{{
			Message: fmt.Sprintf("there are already %d tokens", existing), Hint: "revoke some",
		}}}
	}
	return t, text, nil
}

// tokenRecord encodes a token as a record of the access topic, with its ID as the key.
func (w *Writer) tokenRecord(t *access.Token) (*kgo.Record, error) {
	value, err := topic.EncodeToken(*t)
	if err != nil {
		return nil, fmt.Errorf("encoding the token: %w", err)
	}
	return &kgo.Record{Topic: w.author.Topics.Names.Access(), Key: []byte(t.ID), Value: value}, nil
}

// writeTokens writes records of the access topic together with an audit record, which shows
// the token before and after the change. Either of those may be nil.
func (w *Writer) writeTokens(ctx context.Context, action audit.Action, before, after *access.Token, records ...*kgo.Record) error {
	was, errBefore := auditToken(before)
	is, errAfter := auditToken(after)
	if err := cmp.Or(errBefore, errAfter); err != nil {
		return fmt.Errorf("encoding the token for the audit: %w", err)
	}
	noted, err := w.author.Audit(audit.Record{Action: action, Before: was, After: is})
	if err != nil {
		return err
	}
	return w.author.Write(ctx, append(records, noted)...)
}

// auditToken encodes a token for the audit log, without the hash of its secret. It returns nil for a nil token.
func auditToken(t *access.Token) (jsontext.Value, error) {
	if t == nil {
		return nil, nil
	}
	shown := *t
	shown.Hash = ""
	return topic.Marshal(shown)
}
