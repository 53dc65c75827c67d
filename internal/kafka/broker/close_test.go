package broker

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestWriteDuringTheShutdownLeavesTheFolderSound(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	b := start(t, Options{Dir: dir})
	cl := client(t, b)
	create(t, cl, "x", 1, nil)
	produce(t, cl, "x", "a=1")
	entered, release, closed := make(chan struct{}), make(chan struct{}), make(chan error, 1)
	b.cluster.ControlKey(kmsg.Produce.Int16(), func(kmsg.Request) (kmsg.Response, error, bool) {
		b.cluster.DropControl()
		close(entered)
		<-release
		return nil, nil, false
	})
	cl.Produce(t.Context(), &kgo.Record{Topic: "x", Key: []byte("b"), Value: []byte("2")}, nil)
	<-entered

	go func() { closed <- b.Close() }()
	require.Never(t, func() bool { return len(closed) > 0 }, time.Second, 10*time.Millisecond, "the write is still to come")
	close(release)

	require.NoError(t, <-closed)
	require.Equal(t, []string{"0:a=1", "1:b=2"}, contents(t, start(t, Options{Dir: dir}), "x"))
}
