package diagnosis

import (
	"fmt"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestNotices(t *testing.T) {
	f := Facts{Jobs: []Job{{Name: "backup", Targets: []string{"chat", "pagr"}}}, Delivery: &Delivery{}}
	require.Equal(t, "no server is set up to send notices, so nothing is sent to the targets (chat, pagr) of these jobs: backup", f.Notices()[0].Problem)
	f.Delivery.Servers = 1
	require.Empty(t, f.Notices(), "a server of an earlier release has no report")

	f.Delivery.Reports = []run.DeliveryReport{{
		Server: "s1", File: "/hidden.yaml", FileError: "hidden line", Targets: map[string]string{"chat": "hidden answer", "hidden": "timeout", "pager": ""},
	}}
	require.Regexp(t, `hidden line.*"chat": hidden answer.*"hidden": timeout.*"pagr" is not defined.*: backup`, fmt.Sprint(f.Notices()))
	f.Limited = true
	require.Len(t, f.Notices(), 2)
	require.NotContains(t, fmt.Sprint(f.Notices()), "hidden")
}

func TestBrokenFileAtTheStartIsOneProblem(t *testing.T) {
	f := Facts{
		Jobs:     []Job{{Name: "backup", Targets: []string{"chat", "pager"}}},
		Delivery: &Delivery{Servers: 1, Reports: []run.DeliveryReport{{Server: "up", FileError: "not YAML"}}},
	}
	require.Len(t, f.Notices(), 1)
	require.Equal(t, `server "up" has no notice targets: not YAML`, f.Notices()[0].Problem)
}
