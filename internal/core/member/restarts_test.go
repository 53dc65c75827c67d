package member_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/member"
)

func TestRestartsOf(t *testing.T) {
	const incarnation = 9
	ended := member.Restarts{First: 3, Last: 5}
	for name, c := range map[string]struct {
		ended    member.Restarts
		previous member.Heartbeat
		first    int64
	}{
		"first start":                         {first: incarnation},
		"reboot":                              {ended, member.Heartbeat{Incarnation: 5}, 3},
		"reboot after the heartbeats expired": {ended, member.Heartbeat{}, 3},
		"crash before the first heartbeat":    {ended, member.Heartbeat{Incarnation: 4}, 3},
		"return while a replacement is away":  {ended, member.Heartbeat{Incarnation: 7, EndedFrom: 7}, incarnation},
		"replacement of a silent worker":      {previous: member.Heartbeat{Incarnation: 5, EndedFrom: 3}, first: incarnation},
		"replacement after a shutdown":        {previous: member.Heartbeat{Incarnation: 5, EndedFrom: 3, Leaving: true}, first: 3},
		"upgrade":                             {previous: member.Heartbeat{Incarnation: 5, Leaving: true}, first: 5},
	} {
		require.Equal(t, member.Restarts{First: c.first, Last: incarnation}, member.RestartsOf(incarnation, c.ended, &c.previous), name)
	}
}
