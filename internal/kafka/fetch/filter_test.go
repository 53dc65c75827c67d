package fetch_test

import (
	"bytes"
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/txn"
	"github.com/belfry-cron/belfry/test/harness/kafkatest"
)

func TestFilterKeepsWantedRecordsAndTheFirst(t *testing.T) {
	kafkatest.Conform(t, func(t *testing.T, o kafka.Options, names topic.Names) {
		plain, _ := kafkatest.WithTopics(t, o, names)
		const perTransaction = 200
		for _, codec := range []string{"none", "gzip", "snappy", "lz4", "zstd"} {
			o.Compression = codec
			cl, err := txn.NewClient(o, names.Prefix+codec)
			require.NoError(t, err)
			for _, end := range []kgo.TransactionEndTry{kgo.TryAbort, kgo.TryCommit} {
				var records []*kgo.Record
				for i := range perTransaction {
					records = append(records, &kgo.Record{Topic: names.Events(), Value: fmt.Append(nil, codec, end, i)})
				}
				kafkatest.Transact(t, cl, end, records...)
			}
			cl.Close()
		}
		wants := func(value []byte) bool { return bytes.HasSuffix(value, []byte("7")) }
		read := func(part fetch.Range) (all []*kgo.Record, wanted []string, next map[int32]int64) {
			next, err := fetch.ReadRange(kafkatest.Limited(t), plain, names.Events(), part, func(r *kgo.Record) error {
				all = append(all, r)
				return nil
			})
			require.NoError(t, err)
			for _, r := range all {
				if wants(r.Value) {
					wanted = append(wanted, fmt.Sprint(r.Offset, r.Timestamp, string(r.Value)))
				}
			}
			return all, wanted, next
		}
		for _, part := range []fetch.Range{{}, {From: map[int32]int64{0: 253}, Until: map[int32]int64{0: 1500}}} {
			all, want, wantNext := read(part)
			part.Filter = wants
			some, got, next := read(part)
			require.Equal(t, want, got)
			require.Equal(t, wantNext, next)
			require.Equal(t, all[0].Offset, some[0].Offset)
			require.Less(t, len(some), len(all))
		}
	})
}
