package admin_test

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

func TestOldestRevocationIsDeletedAndItsTokenStaysRevoked(t *testing.T) {
	b := newBackends(t)
	w, name := b.steer.As(access.Principal{Name: "root", Role: access.Admin}), b.kafka.Topics.Names.Access()
	createAndRevoke := func() access.Token {
		made, _, err := w.CreateToken(t.Context(), access.Token{Name: "ci", Role: access.Viewer})
		require.NoError(t, err)
		require.NoError(t, w.RevokeToken(t.Context(), made.ID))
		return made
	}
	first := createAndRevoke()
	value, err := topic.EncodeToken(first)
	require.NoError(t, err)
	records := []*kgo.Record{{Topic: name, Key: []byte(first.ID), Value: value}} // as an interrupted rotation leaves it
	for i := range access.MaxRevocations - 1 {
		records = append(records, &kgo.Record{Topic: name, Key: fmt.Append(nil, access.RevocationKeyPrefix, i), Value: []byte(`{"v":1}`)})
	}
	require.NoError(t, b.kafka.Topics.Client.ProduceSync(t.Context(), records...).FirstErr())
	last := createAndRevoke()

	ids, err := tokens.Revocations(t.Context(), b.kafka.Topics)
	require.NoError(t, err)
	require.Len(t, ids, access.MaxRevocations)
	require.NotContains(t, ids, first.ID)
	require.Contains(t, ids, last.ID)
	all, err := b.kafka.Tokens(t.Context())
	require.NoError(t, err)
	for _, token := range all {
		require.NotEqual(t, "ci", token.Name)
	}
}
