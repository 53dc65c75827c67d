package hosts

import (
	"encoding/json"
	"fmt"
	"os"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// The machines that run the same crontab.
const withCron, withBelfry = "db1", "web1"

// workScript notes its start and its end in the journal of its machine. It ends when the file $1 exists.
const workScript = `cd "${0%/*}"
note() { echo "${0##*/} $due $1 $(id -un) $HOME" >>"$(readlink /proc/self/ns/net)"; }
due=$(date -u -d "${BELFRY_DUE:-now}" +%FT%R:00Z)
note start
while [ ! -e "$1" ] && [ -e "$0" ]; do echo working; sleep 1; done
note end
`

// crontab takes a folder, and the minute of the jobs that run once.
const crontab = `MAILTO=""
* * * * * root %[1]s/tick .
* * * * * root %[1]s/hang over
%[2]d * * * * root %[1]s/backup over
%[2]d * * * * root %[1]s/dump cut
%[2]d * * * * root setsid -f %[1]s/daemon over >/dev/null 2>&1
`

// cronScript starts Debian's cron with no other table than that of web1.
const cronScript = `set -e
mount -t tmpfs none /run
mount -t tmpfs none /var/spool/cron/crontabs
mount --bind empty /etc/crontab
mount --bind web1/etc/cron.d /etc/cron.d
exec /usr/sbin/cron -f -L 0
`

// TestBesideCron runs a crontab under Debian's cron and, imported, under Belfry. Belfry's host is cut off for two
// minutes, then its worker is restarted, and then the centre. A due time passes during each of those.
func TestBesideCron(t *testing.T) {
	if _, err := os.Stat("/usr/sbin/cron"); err != nil {
		t.Skip("SKIPPED: make suite NAME=beside-cron runs this test, and needs Debian's package cron")
	}
	w, stopCentre := newWorldWithUp(t)
	w.run(centre, "belfry host add web1 --cluster cluster-a > web1.join")
	const worker = "belfry worker --join web1.join --allow-root --allow-sudo --slots 4" // fewer than the runs that hang
	stopWorker := w.start(withBelfry, worker)
	w.await("belfry host list", `web1 +cluster-a +live`)

	first := time.Now().Add(80 * time.Second).UTC().Truncate(time.Minute)
	minute := func(n int) time.Time { return first.Add(time.Duration(n) * time.Minute) }
	site.Until(t, minute(-1).Add(time.Second))
	w.installCrontab(first)
	w.awaitStarts(first, "tick", "hang", "backup", "dump", "daemon")

	t.Log("cutting the host off")
	require.NoError(t, w.machines[withBelfry].Cut(t.Context()))
	mended := time.Now().Add(2 * time.Minute)
	w.await("belfry status", "host web1 is not responding")
	w.write("cut", "")
	site.Until(t, mended)
	require.NoError(t, w.machines[withBelfry].Join(t.Context()))
	w.awaitStarts(minute(2), "tick")

	t.Log("restarting the worker")
	require.Zero(t, stopWorker(syscall.SIGTERM))
	site.Until(t, minute(3).Add(15*time.Second))
	w.start(withBelfry, worker)
	w.awaitStarts(minute(3), "tick")

	t.Log("rebooting the centre")
	require.Zero(t, stopCentre(syscall.SIGTERM))
	site.Until(t, minute(4).Add(15*time.Second))
	w.start(centre, up)
	w.awaitStarts(minute(4), "tick")
	w.awaitStarts(minute(5), "tick")

	w.write("over", "")
	w.compareJournals(minute(5), minute(1))
}

// installCrontab gives the crontab to cron and to Belfry.
func (w *world) installCrontab(first time.Time) {
	for _, name := range []string{"tick", "hang", "backup", "dump", "daemon"} {
		w.write(name, "#!/bin/sh\n"+workScript)
		w.run(centre, "chmod +x "+name)
	}
	w.write("web1/etc/cron.d/jobs", fmt.Sprintf(crontab, w.dir, first.Minute()))
	w.write("empty", "")
	w.write("cron", cronScript)
	w.start(withCron, "env TZ=UTC unshare --mount sh cron")
	w.run(withBelfry, "cp /etc/passwd web1/etc/passwd")
	w.run(withBelfry, "belfry import --pack --root web1 > web1.tgz")
	w.run(centre, "belfry import web1.tgz --timezone UTC -o hosts.yaml")
	w.run(centre, "belfry apply -f hosts.yaml")
}

// journalOf returns the sorted lines that the commands of a machine have written about due times up to last.
func (w *world) journalOf(machine string, last time.Time) []string {
	return slices.DeleteFunc(slices.Sorted(strings.Lines(w.read(w.network(machine)))), func(line string) bool {
		return strings.Fields(line)[1] > last.Format(time.RFC3339)
	})
}

func (w *world) awaitStarts(due time.Time, scripts ...string) {
	w.t.Helper()
	for _, script := range scripts {
		line := script + " " + due.Format(time.RFC3339) + " start"
		site.Await(w.t, patience, line, func() bool { return strings.Contains(w.read(w.network(withBelfry)), line) })
	}
}

// compareJournals requires that Belfry has done all that cron has, once, and knows that it has succeeded. The
// exception is the due time missed, which the next one has overtaken during the cut. Belfry must name that.
func (w *world) compareJournals(last, missed time.Time) {
	type result struct {
		Job    string    `json:"job"`
		Reason string    `json:"reason"`
		State  run.State `json:"state"`
		Due    time.Time `json:"due"`
	}
	var runs []result
	site.Await(w.t, patience, "the ends of all commands", func() bool {
		out, err := w.command(centre, "belfry runs --host web1 -o json").Output()
		require.NoError(w.t, err)
		runs = nil
		require.NoError(w.t, json.Unmarshal(out, &runs))
		both := w.read(w.network(withCron)) + w.read(w.network(withBelfry))
		return strings.Count(both, " start ") == strings.Count(both, " end ") && !slices.ContainsFunc(runs, func(r result) bool { return !r.State.Final() })
	})
	want := slices.DeleteFunc(w.journalOf(withCron, last), func(line string) bool { return strings.Contains(line, missed.Format(time.RFC3339)) })
	require.Equal(w.t, want, w.journalOf(withBelfry, last))
	results := map[run.State]int{}
	for _, r := range runs {
		if !r.Due.After(last) {
			results[r.State]++
			require.Equal(w.t, r.Due.Equal(missed), r.Reason != "", "%+v", r)
		}
	}
	require.Equal(w.t, map[run.State]int{run.StateSucceeded: len(want) / 2, run.StateSkipped: 2}, results)
}
