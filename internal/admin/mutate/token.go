package mutate

import (
	"context"
	"crypto/rand"
	"fmt"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// CreateToken implements admin.Writer. It needs an admin without a scope.
func (s *writer) CreateToken(ctx context.Context, t access.Token) (access.Token, string, error) {
	if err := s.who.MayAll(access.Admin); err != nil {
		return access.Token{}, "", err
	}
	var chance [access.TokenBytes]byte
	_, _ = rand.Read(chance[:]) // never fails
	t.MadeAt, t.MadeBy = s.instant(), s.who.Name
	t, text, err := access.NewToken(t, chance)
	if err != nil {
		return access.Token{}, "", &admin.InvalidError{Problems: job.Problems{{Message: err.Error()}}}
	}
	have, err := s.topics.Tokens(ctx)
	if err != nil {
		return access.Token{}, "", err
	}
	if len(have) >= access.MaxTokens {
		return access.Token{}, "", &admin.InvalidError{Problems: job.Problems{{
			Message: fmt.Sprintf("there are already %d tokens", len(have)), Hint: "revoke some",
		}}}
	}
	value, err := topic.EncodeToken(t)
	if err != nil {
		return access.Token{}, "", fmt.Errorf("encoding the token: %w", err)
	}
	return t, text, s.writeToken(ctx, s.who, audit.TokenMake, t, value)
}

// RevokeToken implements admin.Writer.
func (s *writer) RevokeToken(ctx context.Context, id string) error {
	if err := s.who.MayAll(access.Admin); err != nil {
		return err
	}
	have, err := s.topics.Tokens(ctx)
	if err != nil {
		return err
	}
	for _, t := range have {
		if t.ID == id {
			return s.writeToken(ctx, s.who, audit.TokenRevoke, t.Token, nil)
		}
	}
	return &access.NoTokenError{ID: id}
}

// writeToken writes a token or its tombstone, with an audit record.
func (s *Mutator) writeToken(ctx context.Context, who access.Principal, action audit.Action, t access.Token, value []byte) error {
	t.Hash = ""
	shown, err := topic.Marshal(t)
	if err != nil {
		return fmt.Errorf("encoding the token for the audit: %w", err)
	}
	note := audit.Record{Action: action, After: shown}
	if value == nil {
		note.Before, note.After = shown, nil
	}
	noted, err := s.auditRecord(who, s.instant(), note)
	if err != nil {
		return err
	}
	records := []*kgo.Record{noted, {Topic: s.topics.Names.Access(), Key: []byte(t.ID), Value: value}}
	if value == nil {
		records = append(records, &kgo.Record{Topic: s.topics.Names.Access(), Key: []byte(access.UseKeyPrefix + t.ID)})
	}
	return s.write(ctx, records...)
}
