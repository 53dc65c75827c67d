package deploy

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestScriptArguments checks the commands that the scripts of bin/ would run.
func TestScriptArguments(t *testing.T) {
	for _, c := range []struct {
		args []string
		want string
		code int
	}{
		{[]string{"deploy-pingpong.sh", "-k", "10.0.0.7"}, "kafka=10.0.0.7:9092 ", 0},
		{[]string{"deploy-pingpong.sh", "-k", "a, b:1"}, `kafka=a:9092\\\,b:1 `, 0},
		{[]string{"deploy-microservice", "-k", "10.0.0.7"}, "kafka=10.0.0.7:9092 ", 0},
		{[]string{"deploy-belfry.sh", "-k", "10.0.0.7"}, "kafka.brokers=10.0.0.7:9092", 0},
		{[]string{"deploy-pingpong.sh", "-k", ""}, "write HOST or HOST:PORT", 2},
		{[]string{"deploy-pingpong.sh", "-k", "a,,b"}, "write HOST or HOST:PORT", 2},
		{[]string{"deploy-pingpong.sh", "-k", "http://a:1"}, "write HOST or HOST:PORT", 2},
		{[]string{"create-topics.sh"}, "+ kubectl --namespace kafka exec statefulset/kafka -- kafka-topics", 0},
		{[]string{"create-topics.sh"}, "--topic dev.pingpong.requested", 0},
		{[]string{"create-topics.sh", "-n", "other"}, "+ kubectl --namespace other exec", 0},
		{[]string{"create-topics.sh", "-k", "a"}, "belfry topics create --brokers a:9092 ", 0},
		{[]string{"create-topics.sh", "-r", "1"}, "belfry topics create --brokers localhost:9092 ", 0},
		{[]string{"create-topics.sh", "-n", "other", "-k", "a"}, "-n is for the topics of ping-pong", 2},
	} {
		cmd := exec.CommandContext(t.Context(), repo.Path(t, "bin/"+c.args[0]), append(c.args[1:], "--dry-run")...)
		out, _ := cmd.CombinedOutput()
		require.Contains(t, string(out), c.want, c.args)
		require.Equal(t, c.code, cmd.ProcessState.ExitCode(), c.args)
	}
}

// TestNodeTakesProgramsFromPath uses a PATH without conda, so nothing is fetched.
func TestNodeTakesProgramsFromPath(t *testing.T) {
	path, node := t.TempDir(), t.TempDir()
	for _, name := range []string{"bash", "mkdir", "ln"} {
		require.NoError(t, os.Symlink(tool(t, name, "coreutils"), filepath.Join(path, name)))
	}
	install := func(names string) (string, error) {
		for name := range strings.FieldsSeq(names) {
			require.NoError(t, os.WriteFile(filepath.Join(path, name), []byte(name), 0o700))
		}
		cmd := exec.CommandContext(t.Context(), repo.Path(t, "test/e2e/kubernetes/node/programs"))
		cmd.Env = []string{"PATH=" + path, "KUBERNETES=" + node}
		out, err := cmd.CombinedOutput()
		return string(out), err
	}
	out, err := install("kube-apiserver kube-controller-manager kube-scheduler kube-proxy kubelet kubectl coredns helm")
	require.Error(t, err)
	require.Contains(t, out, "not in PATH: etcd. Install them, or micromamba")
	out, err = install("etcd")
	require.NoError(t, err, out)
	require.Equal(t, readAll(t, filepath.Join(path, "[cehk]*")), readAll(t, filepath.Join(node, "bin/*")))
}
