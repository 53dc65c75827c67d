//go:build synctests

package virtual

import (
	"log/slog"
	"testing"
	"testing/synctest"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

// The relay and the fake broker must tear a transaction where Kafka does (KAFKA-17754), and nowhere else.
func TestALateCommitTearsOnlyWhatKafkaTears(t *testing.T) {
	for name, c := range map[string]struct {
		version        version
		newEpoch, torn bool
	}{
		"Kafka 3.9":                  {version: kafka3, torn: true},
		"Kafka 3.9 with a new epoch": {version: kafka3, newEpoch: true},
		"Kafka 4":                    {version: kafka4},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newSizedWorld(t, 1, 1, 1, kfake.MaxVersions(c.version.requests()))
				require.NoError(t, w.fake.CreateTopic(messageTopic, 1, nil))
				r := newRelay(w.network.DialContext, 1, slog.New(slog.DiscardHandler))
				commits := make(chan call, 1)
				r.play(func(c *call) (kmsg.Response, error) {
					if c.key() == kmsg.EndTxn {
						commits <- *c
					}
					return r.forward(c)
				})
				open := func() *kgo.Client {
					k := w.kafka
					k.Dialer = r.dialer("producer")
					cl, err := txn.NewClient(k, "id")
					require.NoError(t, err)
					t.Cleanup(cl.Close)
					return cl
				}
				write := func(cl *kgo.Client) {
					require.NoError(t, cl.BeginTransaction())
					require.NoError(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: messageTopic}).FirstErr())
				}

				cl := open()
				write(cl)
				require.NoError(t, cl.EndTransaction(t.Context(), kgo.TryCommit))
				if c.newEpoch {
					cl = open()
				}
				write(cl)
				commit := <-commits
				commit.upstream = newUpstream(r.network)
				defer commit.upstream.close()
				_, err := r.forward(&commit)
				require.NoError(t, err)

				log := w.fake.PartitionInfo(messageTopic, 0)
				require.Equal(t, c.torn, log.LastStableOffset == log.HighWatermark, "the second transaction has ended")
			})
		})
	}
}
