package broker

import (
	"reflect"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/kafka/txn"
)

func TestTransactionTimesOutAtTheLastEpoch(t *testing.T) {
	dir := t.TempDir()
	b := start(t, Options{Dir: dir})
	create(t, client(t, b), "state", 1, nil)
	transact(t, b, kgo.TryCommit, "before=1")
	b.exclusive(func(cluster reflect.Value) { field(shardProducer(cluster), "epoch").SetInt(lastEpoch - 1) })

	slow, err := txn.NewClient(options(b), "shard")
	require.NoError(t, err)
	defer slow.Close()
	require.NoError(t, slow.BeginTransaction())
	produce(t, slow, "state", "slow=1")
	_, epoch, err := slow.ProducerID(limited(t))
	require.NoError(t, err)
	require.EqualValues(t, lastEpoch, epoch)
	b.exclusive(func(cluster reflect.Value) {
		field(shardProducer(cluster), "txStart").Set(reflect.ValueOf(time.Now().Add(-time.Hour)))
	})

	create(t, client(t, b), "other", 1, nil) // kfake looks for timeouts after each request
	require.Error(t, slow.EndTransaction(limited(t), kgo.TryCommit))
	transact(t, b, kgo.TryCommit, "after=1")
	want := []string{"0:before=1", "4:after=1"}
	require.Equal(t, want, contents(t, b, "state"))

	crashed := start(t, Options{Dir: image(t, dir)})
	transact(t, crashed, kgo.TryCommit, "again=1")
	require.Equal(t, append(want, "6:again=1"), contents(t, crashed, "state"))
}

func TestCrashFencesAnOpenTransactionAtTheLastEpoch(t *testing.T) {
	dir := t.TempDir()
	b := start(t, Options{Dir: dir})
	create(t, client(t, b), "state", 1, nil)
	transact(t, b, kgo.TryCommit, "before=1")
	b.exclusive(func(cluster reflect.Value) { field(shardProducer(cluster), "epoch").SetInt(lastEpoch - 1) })
	open, err := txn.NewClient(options(b), "shard")
	require.NoError(t, err)
	defer open.Close()
	require.NoError(t, open.BeginTransaction())
	produce(t, open, "state", "half=1")

	crashed := start(t, Options{Dir: image(t, dir)})
	var epoch int64
	crashed.exclusive(func(cluster reflect.Value) { epoch = field(shardProducer(cluster), "epoch").Int() })
	require.Greater(t, epoch, int64(lastEpoch), "its client could commit the other half")
	transact(t, crashed, kgo.TryCommit, "after=1")
	require.Equal(t, []string{"0:before=1", "4:after=1"}, contents(t, crashed, "state"))
}

func shardProducer(cluster reflect.Value) reflect.Value {
	return field(cluster, "pids", "byTxid").MapIndex(reflect.ValueOf("shard"))
}
