package resources

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCallsAndConnectionsLeaveDescriptorsForCommands(t *testing.T) {
	up := DescriptorNeeds{Workers: 1, Commands: 12, Calls: 2000, Serves: true}
	for name, c := range map[string]struct {
		limit int
		needs DescriptorNeeds
		want  DescriptorShares
	}{
		"systemd's hard limit": {524288, up, DescriptorShares{Calls: 2000, Connections: 4096}},
		"calls fit":            {4096, up, DescriptorShares{Calls: 2000, Connections: 1592}},
		"an old default":       {1024, up, DescriptorShares{Calls: 390, Connections: 130}},
		"too low for the core": {256, up, DescriptorShares{Calls: 8, Connections: 16}},
		"a worker":             {1024, DescriptorNeeds{Workers: 1, Commands: 12, Calls: 2000}, DescriptorShares{Calls: 520}},
		"a server":             {1024, DescriptorNeeds{Serves: true}, DescriptorShares{Connections: 640}},
	} {
		require.Equal(t, c.want, shareDescriptors(c.limit, c.needs), name)
	}
}
