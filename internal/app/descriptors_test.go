package app

import (
	"testing"

	"github.com/stretchr/testify/require"
)

func TestCallsAndConnectionsLeaveDescriptorsForCommands(t *testing.T) {
	up := descriptorNeeds{workers: 1, commands: 12, calls: 2000, serves: true}
	for name, c := range map[string]struct {
		limit int
		needs descriptorNeeds
		want  descriptorShares
	}{
		"systemd's hard limit": {524288, up, descriptorShares{calls: 2000, connections: 4096}},
		"calls fit":            {4096, up, descriptorShares{calls: 2000, connections: 1592}},
		"an old default":       {1024, up, descriptorShares{calls: 390, connections: 130}},
		"too low for the core": {256, up, descriptorShares{calls: 8, connections: 16}},
		"a worker":             {1024, descriptorNeeds{workers: 1, commands: 12, calls: 2000}, descriptorShares{calls: 520}},
		"a server":             {1024, descriptorNeeds{serves: true}, descriptorShares{connections: 640}},
	} {
		require.Equal(t, c.want, shareDescriptors(c.limit, c.needs), name)
	}
}
