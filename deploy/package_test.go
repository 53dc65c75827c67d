package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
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
	const stop = "systemctl stop belfry-server.service belfry-host.service belfry-worker@*.service belfry-scheduler.service belfry-up.service\n"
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

// inRoot runs a script of the package for another root, which is also its PATH.
func inRoot(t *testing.T, root, script, arg string) string {
	cmd := exec.CommandContext(t.Context(), "/bin/sh", "package/"+script, arg)
	cmd.Env = []string{"PATH=" + root, "DPKG_ROOT=" + root}
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, string(out))
	return string(out)
}

func TestPackageWithoutSysusers(t *testing.T) {
	root := t.TempDir()
	require.Contains(t, inRoot(t, root, "postinstall", "configure"), "could not create the user belfry-worker")
	require.NoError(t, os.WriteFile(filepath.Join(root, "useradd"), []byte("#!/bin/sh\necho \"$@\"; exit 9"), 0o700))
	require.Regexp(t, `^.* / belfry\n.* /var/lib/belfry-worker belfry-worker\n$`, inRoot(t, root, "postinstall", "configure"))
}

func TestPackageRemovesItsLinks(t *testing.T) {
	root := t.TempDir()
	wants := filepath.Join(root, "etc/systemd/system/multi-user.target.wants")
	gone, own := filepath.Join(wants, "belfry-worker@a.service"), filepath.Join(wants, "belfry-own.service")
	require.NoError(t, os.MkdirAll(wants, 0o700))
	require.NoError(t, os.Symlink(filepath.Join(root, "removed"), gone))
	require.NoError(t, os.Symlink(root, own))
	inRoot(t, root, "postremove", "upgrade")
	require.FileExists(t, gone)
	inRoot(t, root, "postremove", "remove")
	require.NoFileExists(t, gone)
	require.FileExists(t, own)
}

// TestUnitsNameTheirMembers expands the specifiers that systemd 239 knows, and runs each unit's command.
func TestUnitsNameTheirMembers(t *testing.T) {
	expand := strings.NewReplacer("%%", "%", "$$", "$", "%H", "node.example.org", "%i", "a", "/usr/bin/belfry", "echo")
	for unit, name := range map[string]string{"scheduler": "scheduler-node", "server": "server-node", "worker@": "worker-node-a"} {
		text, err := os.ReadFile("systemd/belfry-" + unit + ".service")
		require.NoError(t, err)
		require.NotRegexp(t, `%[^HiCS]`, strings.ReplaceAll(string(text), "%%", ""), unit)
		start := regexp.MustCompile(`(?m)^ExecStart=(.*)$`).FindStringSubmatch(string(text))[1]
		out, err := exec.CommandContext(t.Context(), "/bin/sh", "-c", expand.Replace(start)).Output()
		require.NoError(t, err)
		require.Contains(t, string(out), " --name "+name+"\n")
	}
}
