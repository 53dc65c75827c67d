package auth

import (
	"context"
	"encoding/json"
	"log/slog"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// session returns the Cookie header of a new session.
func (w *world) session(name string) string {
	w.t.Helper()
	got := httptest.NewRecorder()
	require.NoError(w.t, w.gate.sessions.begin(got, session{Name: name, Role: access.Viewer, Ends: w.now.Add(sessionTTL)}, w.now))
	return "Cookie: belfry=" + got.Result().Cookies()[0].Value
}

func (w *world) accepts(cookie string) bool {
	w.t.Helper()
	status, _, _ := w.request("GET", "/api/v1/me", nil, cookie)
	require.Contains(w.t, []int{http.StatusOK, http.StatusUnauthorized}, status)
	return status == http.StatusOK
}

func (w *world) logOut(cookie string) {
	w.t.Helper()
	status, _, _ := w.request("POST", LogoutPath, nil, cookie)
	require.Equal(w.t, http.StatusSeeOther, status)
}

func TestLogoutReachesOtherServersAndRestarts(t *testing.T) {
	names := topic.Names{Prefix: "belfry."}
	b, err := kfake.NewCluster(kfake.NumBrokers(1), kfake.SeedTopics(1, names.Access()))
	require.NoError(t, err)
	t.Cleanup(b.Close)
	o := kafka.Options{Brokers: b.ListenAddrs(), Log: slog.New(slog.DiscardHandler)}
	cl, err := o.Client()
	require.NoError(t, err)
	t.Cleanup(cl.Close)
	start := func() *world {
		w := newWorld(t, Options{Tokens: NewTokens(), Kafka: kafka.Options{}.Writer(cl), Names: names})
		ended := make(chan error)
		go func() { ended <- w.gate.o.Tokens.Follow(t.Context(), o, names) }()
		t.Cleanup(func() { require.ErrorIs(t, <-ended, context.Canceled) })
		return w
	}
	here, there := start(), start()
	earlier, err := json.Marshal(map[string]any{"n": "ann", "r": "viewer", "e": here.now.Add(time.Hour)})
	require.NoError(t, err)
	ended := []string{here.session("ann"), "Cookie: belfry=" + sign(here.gate.sessions.key, earlier)} // as earlier releases write it
	kept := here.session("ann")
	for _, cookie := range ended {
		require.True(t, there.accepts(cookie))
		here.logOut(cookie)
		require.False(t, here.accepts(cookie))
		require.Eventually(t, func() bool { return !there.accepts(cookie) }, 2*time.Minute, 50*time.Millisecond)
		require.False(t, start().accepts(cookie), "not even in the first request")
	}
	require.True(t, there.accepts(kept))
	require.NoError(t, fetch.ReadAll(t.Context(), o, names.Access(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
		_, err := topic.DecodeToken(r.Value)
		require.Error(t, err, "earlier releases must not take it for a token")
		return nil
	}))
}

func TestLogoutsAreBounded(t *testing.T) {
	w := newWorld(t, Options{Tokens: NewTokens()})
	remembered := func() (n int) {
		for _, ended := range w.gate.o.Tokens.logouts {
			n += len(ended)
		}
		return n
	}
	bob := w.session("bob")
	var cookies []string
	for range maxLogouts + 20 {
		w.now = w.now.Add(time.Second)
		cookies = append(cookies, w.session("ann"))
		w.logOut(cookies[len(cookies)-1])
	}
	require.Equal(t, maxLogouts+1, remembered())
	for _, cookie := range cookies {
		require.False(t, w.accepts(cookie))
	}
	w.now = w.now.Add(time.Second)
	require.True(t, w.accepts(bob))
	require.True(t, w.accepts(w.session("ann")))

	w.now = w.now.Add(2 * sessionTTL)
	w.logOut(w.session("bob"))
	require.Equal(t, 2, remembered(), "those of expired sessions are removed")
}
