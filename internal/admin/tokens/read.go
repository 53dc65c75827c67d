package tokens

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Read returns the tokens that are not revoked, with the times of their last use, sorted by name and ID.
func Read(ctx context.Context, t *scan.Topics) ([]Token, error) {
	tokens, used := NewSet(), map[string]time.Time{}
	err := t.ReadAll(ctx, t.Names.Access(), nil, func(r *kgo.Record) error {
		if id, ok := strings.CutPrefix(string(r.Key), access.UseKeyPrefix); ok {
			var use access.Use
			_ = topic.Unmarshal(r.Value, &use) // a tombstone has no time
			used[id] = use.At
			return nil
		}
		tokens.Apply(string(r.Key), r.Value)
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the tokens: %w", err)
	}
	var all []Token
	for id, k := range tokens.ByID {
		all = append(all, Token{Token: k, LastUsedAt: used[id]})
	}
	slices.SortFunc(all, func(a, b Token) int {
		return strings.Compare(a.Name+"\x00"+a.ID, b.Name+"\x00"+b.ID)
	})
	return all, nil
}

// Revocations returns the IDs of the revoked tokens that still have a record of that in
// the access topic, oldest first. Their number is limited.
func Revocations(ctx context.Context, t *scan.Topics) ([]string, error) {
	offsets := map[string]int64{}
	err := t.ReadAll(ctx, t.Names.Access(), nil, func(r *kgo.Record) error {
		id, ok := strings.CutPrefix(string(r.Key), access.RevocationKeyPrefix)
		switch {
		case !ok:
		case r.Value == nil:
			delete(offsets, id)
		default:
			offsets[id] = r.Offset
		}
		return nil
	})
	if err != nil {
		return nil, fmt.Errorf("reading the revoked tokens: %w", err)
	}
	return slices.SortedFunc(maps.Keys(offsets), func(a, b string) int { return cmp.Compare(offsets[a], offsets[b]) }), nil
}
