package hosts

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const patience = 2 * time.Minute

// centre is the machine where Belfry runs.
const centre = "centre"

func names() []string { return []string{"web1", "web2", "db1"} }

// world is the centre and three hosts. They share a folder, which stands in for copying files.
type world struct {
	t        *testing.T
	dir, bin string
	page     string
	machines map[string]*kafkatest.Host
	env      []string // of the centre
}

func newWorld(t *testing.T) *world {
	if os.Getenv("BELFRY_TEST_HOSTS") == "" || os.Geteuid() != 0 {
		t.Skip("SKIPPED: make suite NAME=hosts runs this test, and needs root for network namespaces")
	}
	w := &world{t: t, dir: t.TempDir(), bin: t.TempDir(), machines: map[string]*kafkatest.Host{}}
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	require.NoError(t, os.Symlink(bin, filepath.Join(w.bin, "belfry")))
	page, err := os.ReadFile(repo.Path(t, "docs/operating/hosts.md"))
	require.NoError(t, err)
	w.page = strings.ReplaceAll(string(page), "\n$ ", "\n")
	return w
}

func (w *world) place(machine func(i int) *kafkatest.Host) {
	for i, name := range append(names(), centre) {
		w.machines[name] = machine(i)
		w.write(name+"/etc/passwd", "root:x:0:0::/:/bin/sh\n")
	}
}

func (w *world) write(name, text string) {
	path := filepath.Join(w.dir, name)
	require.NoError(w.t, os.MkdirAll(filepath.Dir(path), 0o755))
	require.NoError(w.t, os.WriteFile(path, []byte(text), 0o644))
}

func (w *world) read(name string) string {
	text, _ := os.ReadFile(filepath.Join(w.dir, name)) // it may not exist yet
	return string(text)
}

// byPage returns a command of the manual, for another host than web1.
func (w *world) byPage(line, host string) string {
	require.Contains(w.t, w.page, "\n"+line)
	return strings.ReplaceAll(line, "web1", host)
}

func (w *world) command(machine, line string) *exec.Cmd {
	cmd := exec.CommandContext(w.t.Context(), "nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", w.machines[machine].Space), "sh", "-c", "exec "+line)
	home := filepath.Join(w.dir, machine)
	cmd.Dir, cmd.Env = w.dir, []string{"PATH=" + w.bin + ":" + os.Getenv("PATH"), "HOME=" + home, "TMPDIR=" + home, "BELFRY_LOG_FORMAT=text"}
	if machine == centre {
		cmd.Env = append(cmd.Env, w.env...)
	}
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd
}

func (w *world) run(machine, line string) string {
	w.t.Helper()
	out, err := w.command(machine, line).CombinedOutput()
	require.NoError(w.t, err, "%s: %s", line, out)
	return string(out)
}

func (w *world) refused(machine, line string) string {
	w.t.Helper()
	out, err := w.command(machine, line).CombinedOutput()
	require.Error(w.t, err, "%s: %s", line, out)
	return string(out)
}

// start starts a member, whose output goes to MACHINE.log. It returns a function that sends a signal and waits for the exit code.
func (w *world) start(machine, line string) (end func(syscall.Signal) int) {
	cmd, done := w.command(machine, line+" >>"+machine+".log 2>&1"), make(chan struct{})
	cmd.Cancel, cmd.WaitDelay = func() error { return cmd.Process.Signal(syscall.SIGTERM) }, 2*time.Second
	require.NoError(w.t, cmd.Start())
	go func() { _ = cmd.Wait(); close(done) }()
	w.t.Cleanup(func() {
		<-done
		if log := w.read(machine + ".log"); w.t.Failed() {
			w.t.Logf("%s:\n%s", machine, log[max(0, len(log)-3000):])
		}
	})
	return func(signal syscall.Signal) int {
		_ = cmd.Process.Signal(signal) // it may have ended
		select {
		case <-done:
		case <-time.After(patience):
			w.t.Fatalf("%s does not end on %s", line, machine)
		}
		return cmd.ProcessState.ExitCode()
	}
}

func (w *world) await(line, pattern string) {
	w.t.Helper()
	site.Await(w.t, patience, pattern+" from "+line, func() bool {
		out, _ := w.command(centre, line).CombinedOutput()
		return regexp.MustCompile(pattern).Match(out)
	})
}

// ran returns how often a job has run on a host.
func (w *world) ran(job, host string) int { return strings.Count(w.read("journal"), job+" "+host+" ") }

// awaitTicks waits until the timer has run twice more on each of the hosts.
func (w *world) awaitTicks(hosts ...string) {
	w.t.Helper()
	before := map[string]int{}
	for _, h := range hosts {
		before[h] = w.ran("tick", h)
	}
	for _, h := range hosts {
		site.Await(w.t, patience, "the timer on "+h, func() bool { return w.ran("tick", h) >= before[h]+2 })
	}
}

// furnish gives all hosts a timer, the web hosts a table, and db1 a crontab of root.
func (w *world) furnish() {
	w.write("note", `echo "$1 $BELFRY_WORKER $BELFRY_DUE $(readlink /proc/self/ns/net)" >>`+w.dir+"/journal\n")
	note := "/bin/sh " + w.dir + "/note"
	for _, h := range names() {
		units := h + "/etc/systemd/system/"
		w.write(units+"tick.timer", "[Timer]\nOnCalendar=*:*:0/2\n[Install]\nWantedBy=timers.target\n")
		w.write(units+"tick.service", "[Service]\nType=oneshot\nExecStart="+note+" tick\n")
		require.NoError(w.t, os.Mkdir(filepath.Join(w.dir, units, "timers.target.wants"), 0o755))
		require.NoError(w.t, os.Symlink("../tick.timer", filepath.Join(w.dir, units, "timers.target.wants/tick.timer")))
	}
	w.write("web1/etc/cron.d/rotate", "* * * * * root "+note+" rotate\n")
	w.write("web2/etc/cron.d/rotate", "* * * * * root "+note+" rotate\n")
	w.write("db1/var/spool/cron/crontabs/root", "* * * * * "+note+" dump\n")
}

// story goes from cron to Belfry with two commands on each host. Then it cuts one off, restarts one and removes one.
func (w *world) story(restartCentre func()) {
	const worker = "belfry worker --join web1.join --allow-root --allow-sudo"
	w.furnish()
	end := map[string]func(syscall.Signal) int{}
	for _, h := range names() {
		w.run(centre, w.byPage("belfry host add web1 --cluster cluster-a > web1.join", h))
		w.run(h, w.byPage("belfry import --pack > web1.tgz", h)+" --root "+h)
		end[h] = w.start(h, w.byPage(worker, h))
	}
	w.run(centre, w.byPage("belfry import --recommended web1.tgz web2.tgz db1.tgz -o hosts.yaml", "web1"))
	w.run(centre, w.byPage("belfry apply -f hosts.yaml", ""))
	w.awaitTicks(names()...)
	require.Contains(w.t, w.refused("db1", w.byPage(worker, "web1")), "is in use by a worker")

	w.t.Log("cutting web2 off")
	require.NoError(w.t, w.machines["web2"].Cut(w.t.Context()))
	w.await("belfry host list", `web2 +cluster-a +down`)
	w.awaitTicks("web1", "db1")
	require.NoError(w.t, w.machines["web2"].Join(w.t.Context()))
	w.awaitTicks(names()...)

	w.t.Log("restarting db1, and then the centre")
	end["db1"](syscall.SIGKILL)
	w.start("db1", w.byPage(worker, "db1"))
	w.awaitTicks(names()...)
	restartCentre()
	w.awaitTicks(names()...)
	site.Await(w.t, patience, "the jobs of the crontabs", func() bool {
		return w.ran("rotate", "web1") > 0 && w.ran("rotate", "web2") > 0 && w.ran("dump", "db1") > 0
	})

	w.t.Log("removing web1")
	w.run(centre, "belfry host remove web1")
	require.Equal(w.t, 1, end["web1"](0))
	require.Contains(w.t, w.read("web1.log"), "host web1 was removed")
	require.Contains(w.t, w.refused("web1", w.byPage(worker, "web1")), "host web1 was removed")
	require.NotContains(w.t, w.read("web1.log")+w.read("centre.log")+w.run(centre, "belfry audit -o json"),
		regexp.MustCompile(`"password": "(.+)"`).FindStringSubmatch(w.read("web1.join"))[1])
	w.awaitTicks("web2", "db1")
	w.checkJournal()
}

// checkJournal checks that each due time ran at most once on a host, and only where cron or systemd had its job.
func (w *world) checkJournal() {
	lines := slices.Sorted(strings.Lines(w.read("journal")))
	require.Equal(w.t, slices.Compact(slices.Clone(lines)), lines)
	for _, line := range lines {
		f := strings.Fields(line)
		require.Contains(w.t, map[string][]string{"tick": names(), "rotate": {"web1", "web2"}, "dump": {"db1"}}[f[0]], f[1])
		require.Equal(w.t, w.network(f[1]), f[3], line)
	}
}

// network returns the name of a machine's network namespace.
func (w *world) network(machine string) string {
	space, err := os.Readlink(fmt.Sprintf("/proc/%d/ns/net", w.machines[machine].Space))
	require.NoError(w.t, err)
	return space
}

const up = "belfry up --hosts-listen :9397"

// newWorldWithUp returns a world whose centre runs up, and the function that ends that.
func newWorldWithUp(t *testing.T) (*world, func(syscall.Signal) int) {
	w := newWorld(t)
	machines := kafkatest.Hosts(t, 4)
	w.place(func(i int) *kafkatest.Host { return machines[i] })
	w.env = []string{"BELFRY_BROKERS=127.0.0.1:9392"}
	end := w.start(centre, w.byPage(up, ""))
	w.await("belfry members", "up-cluster-a")
	return w, end
}

func TestWithUp(t *testing.T) {
	w, end := newWorldWithUp(t)
	w.story(func() {
		end(syscall.SIGKILL)
		w.start(centre, up)
	})
}

func TestWithKafka(t *testing.T) {
	w := newWorld(t)
	k := kafkatest.Run(t, kafkatest.Options{Brokers: 1, Users: []string{"limited"}, Apart: true, Spare: 4})
	w.place(k.Spare)
	w.env = []string{
		"BELFRY_BROKERS=" + k.Brokers()[0], "BELFRY_SASL_MECHANISM=PLAIN", "BELFRY_SASL_PLAINTEXT=true",
		"BELFRY_SASL_USER=" + kafkatest.Admin, "BELFRY_SASL_PASSWORD=" + kafkatest.Admin,
	}
	w.run(centre, "belfry topics create --clusters cluster-a")
	end := w.start(centre, "belfry scheduler")
	w.withoutTheRight()
	w.story(func() {
		end(syscall.SIGKILL)
		w.start(centre, "belfry scheduler")
	})
}

// withoutTheRight adds and removes a host as somebody who may not make users. The user comes from
// a host that was removed with --keep-user.
func (w *world) withoutTheRight() {
	const limited = " --sasl-user limited --sasl-password limited"
	w.run(centre, "belfry acls server --principal User:limited --apply")
	w.run(centre, "belfry host add spare --cluster cluster-a > spare.join")
	w.run(centre, "belfry host remove spare --keep-user")
	require.Regexp(w.t, `(?s)kafka-configs.sh .*kafka-acls.sh --add .*belfry.runs.cluster-a.*--password-file`,
		w.refused(centre, "belfry host add asked --cluster cluster-a"+limited))

	login := regexp.MustCompile(`"user": "(.+)",\s+"password": "(.+)"`).FindStringSubmatch(w.read("spare.join"))
	w.write("password", login[2]+"\r\n")
	w.run(centre, "belfry host add asked --cluster cluster-a --password-file password --user "+login[1]+limited+" > asked.join")
	for _, command := range []string{"jobs", "token create mine --role admin", "host add mine --cluster cluster-b"} {
		require.Contains(w.t, w.refused(centre, "belfry "+command+" --sasl-mechanism SCRAM-SHA-512 --sasl-user "+login[1]+" --sasl-password "+login[2]), "AUTHORIZATION_FAILED")
	}
	require.Contains(w.t, w.refused(centre, "belfry host remove asked"+limited), "kafka-acls.sh --remove")
	w.run(centre, "belfry host remove asked")
	require.Contains(w.t, w.refused("db1", "belfry worker --join asked.join"), "host asked was removed")
}
