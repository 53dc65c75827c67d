package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"

	"golang.org/x/sys/unix"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// The versions with a POM file. Latest works without ZooKeeper. ZooKeeper is
// the last version line that needs it. Oldest is of the first line that Belfry
// supports.
const (
	Latest    = "4.4.0"
	ZooKeeper = "3.9.2"
	Oldest    = "2.5.1"
)

// needsZooKeeper reports whether brokers of the version run with ZooKeeper.
func needsZooKeeper(version string) bool { return version == ZooKeeper || version == Oldest }

// folder is the path of this package from the module's root. It holds the POMs,
// and the jars in libs.
const folder = "test/harness/kafka"

// Mirror stands for the jars of MirrorMaker 2 of the latest version.
const Mirror = "mirror"

// ErrNotInstalled means that Java or Maven is missing.
var ErrNotInstalled = errors.New("not installed")

// Jars returns the folder with the jars of a version. If it is missing, Maven
// fetches them.
func Jars(ctx context.Context, version string) (string, error) {
	pom := map[string]string{Latest: "pom.xml", ZooKeeper: "pom-zookeeper.xml", Oldest: "pom-oldest.xml", Mirror: "pom-mirror.xml"}[version]
	if pom == "" {
		return "", fmt.Errorf("unknown Kafka version %q: there are %s, %s and %s", version, Latest, ZooKeeper, Oldest)
	}
	root, err := repo.Root()
	if err != nil {
		return "", err
	}
	return download(ctx, filepath.Join(root, folder), filepath.Join(root, folder, pom), version)
}

// download returns a folder in home with the jars that a POM names. If it is
// missing, Maven fetches them.
func download(ctx context.Context, home, pom, name string) (string, error) {
	libs := filepath.Join(home, "libs", name)
	unlock, err := lock(filepath.Join(home, "libs"))
	if err != nil {
		return "", err
	}
	defer unlock()
	if _, err := os.Stat(libs); err == nil {
		return libs, nil
	}
	mvn, err := exec.LookPath("mvn")
	if err != nil {
		return "", fmt.Errorf("Maven is %w: it fetches %s the first time (Debian: apt-get install maven)", ErrNotInstalled, name)
	}
	partial := libs + ".partial"
	cmd := exec.CommandContext(ctx, mvn, "-q", "-B", "-f", pom,
		"dependency:copy-dependencies", "-DoutputDirectory="+partial)
	if output, err := cmd.CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetching %s with Maven: %w\n%s", name, err, output)
	}
	return libs, os.Rename(partial, libs)
}

// Agent returns the flag that makes a Java process expose its metrics with the
// rules of deploy/jmx. It contains %s for the address. If the agent is missing,
// Maven fetches it.
func Agent(ctx context.Context) (string, error) {
	root, err := repo.Root()
	if err != nil {
		return "", err
	}
	deploy := filepath.Join(root, "deploy/jmx")
	libs, err := download(ctx, filepath.Join(root, folder), filepath.Join(deploy, "pom.xml"), "jmx")
	if err != nil {
		return "", err
	}
	jars, err := filepath.Glob(filepath.Join(libs, "jmx_prometheus_javaagent-*.jar"))
	if err != nil || len(jars) != 1 {
		return "", fmt.Errorf("%s should hold one jmx_prometheus_javaagent, and holds %d: remove the folder", libs, len(jars))
	}
	return "-javaagent:" + jars[0] + "=%s:" + filepath.Join(deploy, "kafka.yml"), nil
}

// lock prevents two processes from fetching at the same time.
func lock(dir string) (func(), error) {
	if err := os.MkdirAll(dir, 0o755); err != nil {
		return nil, err
	}
	f, err := os.OpenFile(filepath.Join(dir, ".lock"), os.O_CREATE|os.O_RDWR, 0o644)
	if err != nil {
		return nil, err
	}
	if err := unix.Flock(int(f.Fd()), unix.LOCK_EX); err != nil {
		return nil, errors.Join(fmt.Errorf("locking %s: %w", f.Name(), err), f.Close())
	}
	return func() { _ = f.Close() }, nil
}

// java returns the path of Java.
func java() (string, error) {
	path, err := exec.LookPath("java")
	if err != nil {
		return "", fmt.Errorf("Java is %w: Kafka needs 17 or later (Debian: apt-get install openjdk-17-jre-headless)", ErrNotInstalled)
	}
	return path, nil
}
