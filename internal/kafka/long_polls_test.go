package kafka

import (
	"encoding/binary"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestTheWaitIsFoundInEveryVersionOfFetch(t *testing.T) {
	format := kmsg.NewRequestFormatter(kmsg.FormatterClientID("belfry"))
	fetch := kmsg.NewPtrFetchRequest()
	fetch.MaxWaitMillis = 4321
	for version := range fetch.MaxVersion() + 1 {
		fetch.Version = version
		request := format.AppendRequest(nil, fetch, 7)
		require.EqualValues(t, 4321, binary.BigEndian.Uint32(maxWaitField(request)), "version %d", version)
		require.Nil(t, maxWaitField(request[:len(request)-1]), "a part of a request")
	}
	require.Nil(t, maxWaitField(format.AppendRequest(nil, kmsg.NewPtrProduceRequest(), 7)))
}
