package broker

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/kafka/broker/disk"
	"github.com/belfry-cron/belfry/internal/kafka/broker/repair"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const precious = "what must not change"

// preciousFile creates a file outside of the data folder.
func preciousFile(t *testing.T) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "precious")
	require.NoError(t, os.WriteFile(path, []byte(precious), 0o644))
	return path
}

func requirePrecious(t *testing.T, path string) {
	t.Helper()
	content, err := os.ReadFile(path)
	require.NoError(t, err)
	require.Equal(t, precious, string(content))
	require.Equal(t, os.FileMode(0o644), mode(t, path))
}

func mode(t *testing.T, path string) os.FileMode {
	t.Helper()
	info, err := os.Stat(path)
	require.NoError(t, err)
	return info.Mode().Perm()
}

func TestNoLinkIsFollowed(t *testing.T) {
	for _, name := range []string{"LOCK", "FORMAT", "secret", "kafka/belfry-transaction.journal", "kafka/topics.json", "kafka/pids.log"} {
		for kind, link := range map[string]func(string, string) error{"is a symbolic link": os.Symlink, "hard link": os.Link} {
			t.Run(name+" "+kind, func(t *testing.T) {
				dir, target := t.TempDir(), preciousFile(t)
				require.NoError(t, os.MkdirAll(filepath.Join(dir, "kafka"), 0o700))
				require.NoError(t, link(target, filepath.Join(dir, name)))
				_, err := Start(t.Context(), Options{Dir: dir})
				require.ErrorContains(t, err, filepath.Join(dir, name))
				require.ErrorContains(t, err, kind)
				requirePrecious(t, target)
			})
		}
	}
}

// TestFilesAreOpenedWithoutFollowingLinks checks that opening a file does not
// follow links, even if the folder was not checked before.
func TestFilesAreOpenedWithoutFollowingLinks(t *testing.T) {
	dir, target := t.TempDir(), preciousFile(t)
	for _, name := range []string{"LOCK", "secret", "belfry-transaction.journal.tmp", "file.tmp", "log"} {
		require.NoError(t, os.Symlink(target, filepath.Join(dir, name)))
	}
	_, err := disk.LockFolder(dir)
	require.ErrorContains(t, err, "is a symbolic link")
	_, err = disk.OpenSecret(dir)
	require.ErrorContains(t, err, "is a symbolic link")
	err = repair.ResetJournal(dir)
	require.ErrorIs(t, err, syscall.ELOOP)
	require.ErrorIs(t, disk.Replace(filepath.Join(dir, "file"), nil), syscall.ELOOP)
	require.ErrorIs(t, disk.Extend(filepath.Join(dir, "log"), []byte("x")), syscall.ELOOP)
	requirePrecious(t, target)
}

// TestOlderFolderBecomesPrivate checks that a folder of an earlier release,
// which everybody could read, becomes private and keeps its content.
func TestOlderFolderBecomesPrivate(t *testing.T) {
	dir := filepath.Join(t.TempDir(), "data")
	b, err := Start(t.Context(), Options{Dir: dir})
	require.NoError(t, err)
	cl := client(t, b)
	create(t, cl, "x", 1, nil)
	produce(t, cl, "x", "a=1")
	require.NoError(t, b.Close())
	require.NoError(t, os.Remove(filepath.Join(dir, disk.SecretFile)))
	widen := func(path string, info os.FileInfo, err error) error {
		if err != nil {
			return err
		}
		if info.IsDir() {
			return os.Chmod(path, 0o755)
		}
		return os.Chmod(path, 0o644)
	}
	require.NoError(t, filepath.Walk(dir, widen))

	b, err = Start(t.Context(), Options{Dir: dir})
	require.NoError(t, err)
	require.Equal(t, []string{"0:a=1"}, contents(t, b, "x"))
	secret := b.Secret()
	require.NoError(t, b.Close())
	require.Equal(t, os.FileMode(0o700), mode(t, dir))
	require.Equal(t, os.FileMode(0o600), mode(t, b.SecretFile()))
	require.Equal(t, os.FileMode(0o600), mode(t, filepath.Join(dir, "LOCK")))

	b = start(t, Options{Dir: dir})
	require.Equal(t, secret, b.Secret())
	require.Equal(t, []string{"0:a=1"}, contents(t, b, "x"))
}

func TestFolderThatOthersCouldWriteToIsRefused(t *testing.T) {
	for _, wide := range []os.FileMode{0o770, 0o777} {
		dir := t.TempDir()
		require.NoError(t, os.Chmod(dir, wide))
		start(t, Options{Dir: dir}) // the folder was empty
		require.Equal(t, os.FileMode(0o700), mode(t, dir))

		dir = t.TempDir()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "x"), nil, 0o600))
		require.NoError(t, os.Chmod(dir, wide))
		_, err := Start(t.Context(), Options{Dir: dir})
		require.ErrorContains(t, err, "other users can write to the data folder "+dir)
	}
}

func TestFolderOfAnotherUserIsRefused(t *testing.T) {
	if os.Geteuid() != 0 {
		t.Skip("only root can give a folder away")
	}
	const other = 12345
	dir := t.TempDir()
	require.NoError(t, os.Chown(dir, other, other))
	_, err := Start(t.Context(), Options{Dir: dir})
	require.ErrorContains(t, err, dir+" belongs to the user with ID 12345, and this process runs as 0")

	link := filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.Symlink(t.TempDir(), link))
	start(t, Options{Dir: link}) // the user's own link may lead to a larger disk
	require.NoError(t, os.Lchown(link, other, other))
	_, err = Start(t.Context(), Options{Dir: link})
	require.ErrorContains(t, err, "is a symbolic link made by the user with ID 12345")

	dir = t.TempDir()
	planted := filepath.Join(dir, "kafka")
	require.NoError(t, os.Mkdir(planted, 0o755))
	require.NoError(t, os.Chown(planted, other, other))
	_, err = Start(t.Context(), Options{Dir: dir})
	require.ErrorContains(t, err, planted+" belongs to the user with ID 12345")
}

func TestSecretTooShortIsRefused(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, disk.SecretFile), []byte("admin\n"), 0o600))
	_, err := Start(t.Context(), Options{Dir: dir})
	require.ErrorContains(t, err, "less than 16 characters")
}

func TestSecretOfAKilledBrokerIsNotUsedForItsSuccessor(t *testing.T) {
	folders := []string{filepath.Join(t.TempDir(), "brokers")}
	b, err := Start(t.Context(), Options{Dir: t.TempDir()})
	require.NoError(t, err)
	addr := b.Addrs()[0]
	found := func(addr string) bool {
		_, ok := SecretFile(folders, addr)
		return ok
	}
	other, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer func() { _ = other.Close() }()
	taken, unused := other.Addr().String(), fmt.Sprint("127.0.0.1:", site.FreePort(t))
	for _, a := range []string{addr, taken, unused} {
		_, err = Announce(folders, a, b.SecretFile())
		require.NoError(t, err)
	}
	require.True(t, found(addr), "while the broker runs")

	require.NoError(t, b.Close())
	require.True(t, found(unused), "while it may be restarting")
	require.False(t, found(taken), "when another program has its address")
}

func TestSecretIsFoundByItsAddress(t *testing.T) {
	home := t.TempDir()
	folders := []string{filepath.Join(home, "file", "brokers"), filepath.Join(home, "tmp", "brokers")}
	require.NoError(t, os.WriteFile(filepath.Join(home, "file"), nil, 0o600)) // the first folder cannot be created
	secret := preciousFile(t)

	withdraw, err := Announce(folders, "127.0.0.1:9392", secret)
	require.NoError(t, err)
	for _, addr := range []string{"127.0.0.1:9392", "localhost:9392", "[::1]:9392"} {
		path, ok := SecretFile(folders, addr)
		require.True(t, ok, addr)
		require.Equal(t, secret, path, addr)
	}
	for _, addr := range []string{"127.0.0.1:9393", "kafka:9392", "10.0.0.1:9392", "nonsense"} {
		_, ok := SecretFile(folders, addr)
		require.False(t, ok, addr)
	}

	gone := filepath.Join(t.TempDir(), "secret")
	require.NoError(t, os.WriteFile(gone, nil, 0o600))
	_, err = Announce(folders, "127.0.0.1:1", gone)
	require.NoError(t, err)
	require.NoError(t, os.Remove(gone))
	_, ok := SecretFile(folders, "127.0.0.1:1")
	require.False(t, ok)
	_, err = Announce(folders, "0.0.0.0:2", secret)
	require.NoError(t, err)
	entries, err := os.ReadDir(folders[1])
	require.NoError(t, err)
	require.Len(t, entries, 2, "the word of a broker whose folder is gone is cleared up")
	_, ok = SecretFile(folders, "localhost:2")
	require.True(t, ok, "who listens everywhere listens here")

	require.NoError(t, withdraw())
	_, ok = SecretFile(folders, "127.0.0.1:9392")
	require.False(t, ok)
}

// TestWordOfOthersIsNotHeard checks that a folder to which others can write is
// not used: they could make the user's secret go to an address of theirs.
func TestWordOfOthersIsNotHeard(t *testing.T) {
	dir, secret := filepath.Join(t.TempDir(), "brokers"), preciousFile(t)
	_, err := Announce([]string{dir}, "127.0.0.1:1", secret)
	require.NoError(t, err)
	require.NoError(t, os.Chmod(dir, 0o750))
	_, ok := SecretFile([]string{dir}, "127.0.0.1:1")
	require.False(t, ok)
	_, err = Announce([]string{dir}, "127.0.0.1:1", secret)
	require.ErrorContains(t, err, "mode 0700")

	link := filepath.Join(t.TempDir(), "brokers")
	require.NoError(t, os.Chmod(dir, 0o700))
	require.NoError(t, os.Symlink(dir, link))
	_, ok = SecretFile([]string{link}, "127.0.0.1:1")
	require.False(t, ok)
}

func TestLostAndFoundOfAVolumeIsLeftAlone(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.Mkdir(filepath.Join(dir, "lost+found"), 0o700))
	require.NoError(t, os.Symlink("/", filepath.Join(dir, "lost+found", "#12")))
	start(t, Options{Dir: dir})
}
