package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// TestPackageScripts runs the scripts of the deb and the rpm with a PATH whose programs only
// print their arguments.
func TestPackageScripts(t *testing.T) {
	path := t.TempDir()
	for _, name := range []string{"systemctl", "systemd-sysusers"} {
		require.NoError(t, os.WriteFile(filepath.Join(path, name), []byte("#!/bin/sh\necho "+name+` "$@"`), 0o700))
	}
	const stop = "systemctl stop belfry-server.service belfry-worker@*.service belfry-scheduler.service\n"
	for _, c := range []struct{ script, arg, root, want string }{
		{"postinstall", "configure", "", "systemd-sysusers belfry.conf\nsystemctl daemon-reload\n"},
		{"postinstall", "configure", "/other", "systemd-sysusers --root=/other belfry.conf\n"},
		{"preremove", "remove", "", stop},
		{"preremove", "0", "", stop},
		{"preremove", "upgrade", "", ""},
		{"preremove", "1", "", ""},
		{"preremove", "remove", "/other", ""},
	} {
		cmd := exec.CommandContext(t.Context(), "/bin/sh", "package/"+c.script, c.arg)
		cmd.Env = []string{"PATH=" + path, "DPKG_ROOT=" + c.root}
		out, err := cmd.CombinedOutput()
		require.NoError(t, err, c)
		require.Equal(t, c.want, string(out), c)
	}
}
