package systemd

import (
	"fmt"
	"os"
	"testing"

	"github.com/stretchr/testify/require"
)

// show notes how it was started.
const show = `#!/bin/sh
{ printf '<%s>' "$(id -un):$(id -gn)" "$PWD" "$(umask)" "$A" "$B" "$@"; echo; } >>/srv/shown
`

const variables = `A = x  "y" $z
; B=0
B="1
\"2\n" '3\'
C=a\
b\ c # d
export D=1
`

// importedTimers has systemd run some services, and then up the jobs that import makes of them. The
// commands must not notice a difference.
func importedTimers(t *testing.T) {
	services := []string{
		`ExecStart=show "a b" 'c"d\t' e\sf\x41\101\d x"y z" * >x \; ";" "" %n %N %p %i %I %j %f %H %l %h %u %t 5%%`,
		"Environment=\"A=1 '2 3'\" B=%i\nExecStart=show $A ${A} \"$A\" x$A $A/x $$A $NONE ${NONE} ${NONE:-x} ${A\nExecStart=:show $A $$ ; show \\\n# x\n y",
		"EnvironmentFile=/etc/variables\nEnvironmentFile=-/etc/none\nEnvironment=A=0\nExecStart=show ${C} ${D} $A",
		"User=daemon\nWorkingDirectory=~\nExecStartPost=show 3\nExecStart=-false\nExecStart=show $USER ${HOME} %h\nExecStartPre=show 1",
		"User=daemon\nGroup=mail\nUMask=027\nWorkingDirectory=-/var\nEnvironment=A=1\nExecStartPre=+show\nExecStart=show",
		"ExecCondition=show 1\nExecCondition=false\nExecStart=show 2",
		"StateDirectory=shown\nExecStart=show $STATE_DIRECTORY",
	}
	require.NoError(t, os.WriteFile("/usr/local/bin/show", []byte(show), 0o755))
	require.NoError(t, os.WriteFile("/etc/variables", []byte(variables), 0o644))
	for i, settings := range services {
		sh(t, `cd /etc/systemd/system
			printf '[Service]\nType=oneshot\n%s\n' "$2" >"$1@.service"
			printf '[Timer]\nOnCalendar=2150-1-1\n[Install]\nWantedBy=timers.target\n' >"$1@.timer"
			systemctl enable --no-reload "$1@a-b.timer"`, fmt.Sprint("show-", i), settings)
	}
	t.Log(sh(t, `uname -n >/etc/hostname; systemctl daemon-reload; install -m 666 /dev/null /srv/shown
		belfry import -o /tmp/host.yaml; belfry apply -f /tmp/host.yaml`))
	const shown = "cat /srv/shown; : >/srv/shown"
	for i, settings := range services {
		want := sh(t, fmt.Sprintf("systemctl start show-%d@a-b.service; %s", i, shown))
		require.NotEmpty(t, want)
		require.Contains(t, start(t, fmt.Sprintf("timer/show-%d-a-b", i))(), "succeeded")
		require.Equal(t, want, sh(t, shown), settings)
	}
	sh(t, `sed -n 's/^#   systemctl/systemctl/p' /tmp/host.yaml | sh -e`)
	require.NotContains(t, sh(t, "belfry import"), "name: timer/", "the file's commands have switched all timers off")
}
