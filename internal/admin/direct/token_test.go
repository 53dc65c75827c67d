package direct_test

import (
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/tokens"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

func tokenAdmin() access.Principal {
	return access.Principal{Name: "ann", Role: access.Admin, Via: access.API}
}

func (w *world) token() access.Token {
	w.t.Helper()
	made, _, err := w.mutator().As(tokenAdmin()).CreateToken(w.t.Context(), access.Token{Name: "deploy", Role: access.Viewer})
	require.NoError(w.t, err)
	return made
}

// rotateAround calls meanwhile after a rotation has read the tokens and written its audit record.
func (w *world) rotateAround(id string, meanwhile func()) error {
	once := sync.OnceFunc(meanwhile)
	m := direct.NewWriters(direct.WriterOptions{Topics: w.Topics, Changes: change.Options{OnWritten: func(context.Context, []*kgo.Record) { once() }}})
	_, err := m.As(tokenAdmin()).RotateToken(w.t.Context(), id, tokens.Rotation{Grace: time.Hour})
	return err
}

// lastAccessRecords returns what compaction leaves of the access topic, which is also what release 0.7 goes by.
func (w *world) lastAccessRecords() map[string][]byte {
	w.t.Helper()
	last := map[string][]byte{}
	require.NoError(w.t, fetch.ReadAll(w.t.Context(), w.Kafka, w.Names.Access(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		last[string(r.Key)] = r.Value
		if r.Value == nil {
			delete(last, string(r.Key))
		}
		return nil
	}))
	return last
}

func (w *world) writeAccess(key string, value []byte) {
	w.t.Helper()
	require.NoError(w.t, w.Client.ProduceSync(w.t.Context(), &kgo.Record{Topic: w.Names.Access(), Key: []byte(key), Value: value}).FirstErr())
}

func (w *world) revoke(id string) {
	w.t.Helper()
	require.NoError(w.t, w.mutator().As(tokenAdmin()).RevokeToken(w.t.Context(), id))
}

func (w *world) requireNoTokens() {
	w.t.Helper()
	left, err := direct.NewReader(w.Topics).Tokens(w.t.Context())
	require.NoError(w.t, err)
	require.Empty(w.t, left)
}

func TestRevocationWinsOverARotation(t *testing.T) {
	for name, revoke := range map[string]func(*world, string){
		"by this release": (*world).revoke,
		"by release 0.7":  func(w *world, id string) { w.writeAccess(id, nil) },
	} {
		t.Run(name, func(t *testing.T) {
			w := newWorld(t)
			id := w.token().ID
			err := w.rotateAround(id, func() { revoke(w, id) })
			w.requireNoTokens()
			require.ErrorAs(t, err, new(*access.NoTokenError))
			require.NotContains(t, w.lastAccessRecords(), id)
		})
	}
}

func TestRevocationWinsOverTheRotationOfASuccessor(t *testing.T) {
	w := newWorld(t)
	first := w.token().ID
	second, err := w.mutator().As(tokenAdmin()).RotateToken(t.Context(), first, tokens.Rotation{Grace: tokens.DefaultGrace})
	require.NoError(t, err)
	require.NoError(t, w.rotateAround(second.ID, func() { w.revoke(first) }))
	require.NotContains(t, w.lastAccessRecords(), first)
	require.Contains(t, w.lastAccessRecords(), second.ID)
}

func TestRevocationOutlastsAKilledRotationAndCompaction(t *testing.T) {
	w := newWorld(t)
	old := w.token()
	w.revoke(old.ID)
	old.ReplacedBy = "0123456789abcdef"
	value, err := topic.EncodeToken(old)
	require.NoError(t, err)
	w.writeAccess(old.ID, value)

	compacted := newWorld(t)
	for key, value := range w.lastAccessRecords() {
		compacted.writeAccess(key, value)
	}
	compacted.requireNoTokens()
}

func TestShorterGraceOfTwoRotationsWins(t *testing.T) {
	w := newWorld(t)
	id := w.token().ID
	require.NoError(t, w.rotateAround(id, func() {
		_, err := w.mutator().As(tokenAdmin()).RotateToken(t.Context(), id, tokens.Rotation{})
		require.NoError(t, err)
	}))
	stored, err := topic.DecodeToken(w.lastAccessRecords()[id])
	require.NoError(t, err)
	require.True(t, stored.Expired(time.Now()))
}
