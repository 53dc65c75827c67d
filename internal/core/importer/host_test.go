package importer_test

import (
	"io/fs"
	"os/exec"
	"path"
	"strings"
	"testing"
	"testing/fstest"
	"time"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/importer"
	"github.com/belfry-cron/belfry/internal/core/job"
)

const (
	units  = "lib/systemd/system/"
	local  = "etc/systemd/system/"
	wanted = local + "timers.target.wants/"
	daily  = "[Timer]\nOnCalendar=daily"
)

// host is an importer.Tree. Its files without any permission cannot be read.
type host fstest.MapFS

func (h host) Stat(name string) (importer.Info, error) {
	info, err := fstest.MapFS(h).Lstat(path.Clean("." + name))
	if err != nil {
		return importer.Info{}, err
	}
	target, _ := fstest.MapFS(h).ReadLink(name[1:])
	owner, _ := info.Sys().(int)
	return importer.Info{Mode: info.Mode(), Owner: owner, Target: target}, nil
}

func (h host) List(name string) (names []string, err error) {
	entries, err := fstest.MapFS(h).ReadDir(name[1:])
	for _, e := range entries {
		names = append(names, e.Name())
	}
	return names, err
}

func (h host) Read(name string) ([]byte, error) {
	if f := h[name[1:]]; f != nil && f.Mode == 0 {
		return nil, fs.ErrPermission
	}
	return fstest.MapFS(h).ReadFile(name[1:])
}

// add adds pairs of a name and a text. "-> TARGET" makes a link.
func (h host) add(pairs ...string) host {
	for i := 0; i < len(pairs); i += 2 {
		h[pairs[i]] = &fstest.MapFile{Data: []byte(pairs[i+1] + "\n"), Mode: 0o755}
		if target, ok := strings.CutPrefix(pairs[i+1], "-> "); ok {
			h[pairs[i]] = &fstest.MapFile{Data: []byte(target), Mode: fs.ModeSymlink}
		}
	}
	return h
}

func (h host) table(t require.TestingT, zone string) importer.Table {
	table, err := importer.Read(importer.NewHost(h).Files(), importer.Options{Zone: zone, Cluster: "web"})
	require.NoError(t, err)
	return table
}

func (h host) only(t *testing.T) job.Job {
	table := h.table(t, "UTC")
	jobs := requireSameJobs(t, table)
	require.Len(t, jobs, 1, "%s", table.YAML())
	return jobs[0]
}

// service returns a host whose enabled a.timer starts a service with these settings.
func service(settings string) host {
	return host{}.add(units+"a.timer", daily, units+"a.service", "[Service]\nType=oneshot\n"+settings, wanted+"a.timer", "-> /"+units+"a.timer")
}

func TestServicesRunTheirCommands(t *testing.T) {
	for _, c := range []struct {
		settings, prints string
		exit             int
	}{
		{`ExecStart=printf <%%s> "a b" 'c"d' e\sf\x41 * >x \; %n`, `<a b><c"d><e fA><*><>x><;><a.service>`, 0},
		{"Environment=\"A=1 '2 3'\"\nExecStart=printf <%%s> $A ${A} x$A $$A $NONE ${NONE}", "<1><2 3><1 '2 3'><x$A><$A><>", 0},
		{"Environment=A=1\nExecStart=:printf $A ; printf \\\n# comment\n  \"it's\"", "$Ait's", 0},
		{"ExecStartPost=printf 3\nExecStart=printf 0\nExecStart=\nExecStart=-false\nExecStart=printf 2\nExecStartPre=printf 1", "123", 0},
		{"ExecStartPre=sh -c 'exit 7'\nExecStart=printf 1", "", 7},
		{"ExecStart=sh -c 'exit 2'\nExecStart=sh -c 'exit 3'\nSuccessExitStatus=2", "", 3},
		{"ExecCondition=false\nExecStart=printf 1", "not met: ExecCondition\n", 0},
		{"ExecCondition=sh -c 'exit 255'\nExecStart=printf 1", "", 1},
		{"ExecStart=printf 1\n[Unit]\nConditionPathExists=!/", "not met: ! test -e /\n", 0},
		{"ExecStart=printf 1\n[Unit]\nAssertPathExists=!/", "not met: ! test -e /\n", 1},
		{"ExecStart=printf 1\n[Unit]\nConditionPathExists=|!/\nConditionDirectoryNotEmpty=|/", "1", 0},
		{"ExecStart=printf 1\n[Unit]\nConditionHost=?*\nConditionHost=!*.invalid", "1", 0},
		{"ExecStart=printf 1\n[Unit]\nConditionHost=db1.invalid", "not met: { uname -n; cat /etc/machine-id; } 2>/dev/null | grep -qix -e 'db1[.]invalid'\n", 0},
		{"UMask=0027\nExecStart=sh -c umask", "0027\n", 0},
		{"EnvironmentFile=/etc/vars\nEnvironment=A=0\nExecStart=printf <%%s> ${A} ${B} ${C} ${D}", "<x  \"y\" $z><1\n\"2><ab><>", 0},
	} {
		j := service(c.settings).add("etc/vars", "A = x  \"y\" $z \n#A=1\nB=\"1\n\\\"2\"\nC=a\\\nb\nexport D=1").only(t)
		cmd := exec.CommandContext(t.Context(), j.Command[0], j.Command[1:]...)
		cmd.Dir = t.TempDir()
		out, _ := cmd.CombinedOutput()
		require.Equal(t, c.prints, string(out), c.settings)
		require.Equal(t, c.exit, cmd.ProcessState.ExitCode(), c.settings)
	}
}

func TestInstanceWithDropIns(t *testing.T) {
	j := host{}.add(
		units+"db-dump@.timer", daily+"\nOnBootSec=1\nPersistent=yes\nRandomizedDelaySec=1h 30min",
		units+"db-dump@.service", "[Service]\nType=oneshot\nExecStart=/bin/dump %i %I %j\nTimeoutSec=90",
		wanted+"db-dump@15-main.timer", "-> /"+units+"db-dump@.timer",
		local+"db-dump@15-main.timer.d/when.conf", "[Timer]\nOnCalendar=\nOnCalendar=Sat 3:00 Asia/Tokyo",
		units+"db-dump@.service.d/2.conf", "[Service]\nTimeoutStartSec=1",
		local+"db-dump@.service.d/2.conf", "[Service]\nUser=db",
		local+"db-.service.d/1.conf", "[Service]\nUser=other\nWorkingDirectory=/srv/%i",
	).only(t)
	require.Equal(t,
		[]any{"timer/db-dump-15-main", "0 3 * * sat", "Asia/Tokyo", []string{"/bin/dump", "15-main", "15/main", "dump"}, "db", "/srv/15-main", 90 * time.Second, 90 * time.Minute},
		[]any{j.Name, j.Schedule, j.Timezone, j.Command, j.User, j.WorkingDir, j.Timeout, j.Jitter})
	require.Equal(t, job.CatchUp{Policy: job.CatchUpLast, Window: 7 * 24 * time.Hour}, j.CatchUp)
}

func TestTimerWithoutPersistentOutlastsARestart(t *testing.T) {
	j := host{}.add(units+"a.timer", daily, units+"a.service", "[Service]\nExecStart=/bin/a", wanted+"a.timer", "-> /"+units+"a.timer").only(t)
	require.Equal(t, job.CatchUp{Policy: job.CatchUpLast, Window: 10 * time.Minute}, j.CatchUp)
}

func TestSomeServicesStayWithSystemd(t *testing.T) {
	for _, setting := range []string{
		"DynamicUser=yes", "EnvironmentFile=/etc/secret", "EnvironmentFile=/etc/absent", "ExecStart=/bin/b %m", "[Unit]\nWants=b.service",
		"EnvironmentFile=-/etc/made\nExecStartPre=/bin/make /etc/made", "EnvironmentFile=-/var/lib/made\nExecStartPre=/bin/make",
	} {
		h := service("ExecStart=/bin/a\n"+setting).add(units+"b.service", "[Service]\nType=oneshot")
		h["etc/secret"] = &fstest.MapFile{Data: []byte("KEY=hunter2\n"), Mode: 0o640}
		require.Equal(t, "systemctl start a.service", h.only(t).Command[2], setting)
		require.NotContains(t, string(h.table(t, "UTC").YAML()), "hunter2")
	}
}

func TestHostListsWhatItLeaves(t *testing.T) {
	for says, files := range map[string][]string{
		"a.timer is masked":          {local + "a.timer", "-> /dev/null"},
		"a.service is masked":        {local + "a.service", "-> ../../../dev/null"},
		"the timer is not enabled":   {units + "b.timer", daily},
		"only starts with b.service": {units + "b.timer", daily, local + "b.service.wants/b.timer", ""},
		"an alias of a.timer":        {units + "b.timer", "-> a.timer", wanted + "b.timer", ""},
		"monotonic (OnBootSec=5)":    {local + "a.timer", "[Timer]\nOnBootSec=5"},
		"no file for b.service":      {local + "a.timer", daily + "\nUnit=b.service"},
		"levels of symbolic links":   {"etc/cron.d/loop", "-> loop"},
		"a NUL byte":                 {"etc/cron.d/binary", "\x00"},
		"an \"at\" job":              {"var/spool/cron/atjobs/a0001", "x"},
		"a systemd user timer":       {"home/ann/.config/systemd/user/b.timer", daily},
		"a file with this name":      {"var/spool/cron/ann~", "* * * * * x"},
		"permission denied":          nil,
		"PrivateTmp":                 nil,
		"ConditionACPower=true":      nil,
	} {
		h := service("ExecStart=/bin/a\nPrivateTmp=yes\n[Unit]\nConditionACPower=true").add(files...)
		h["var/spool/cron/crontabs/bob"] = &fstest.MapFile{}
		table := h.table(t, "UTC")
		require.Contains(t, string(table.YAML()), says)
		jobs := requireSameJobs(t, table)
		require.Len(t, jobs, strings.Count(string(table.YAML()), "disable --now a.timer\n"), says)
	}
}

func TestImportStartsNothingThatCronIgnores(t *testing.T) {
	h := host{}.add("etc/passwd", "root:x:0:0::/root:/bin/sh", "etc/crontab", "#25 6 * * * root cd / && run-parts /etc/cron.daily\n0 0 * * * ldap x",
		"etc/cron.daily/purge", "#!/bin/sh", "etc/cron.d/foreign", "* * * * * root y")
	h["etc/cron.d/foreign"].Sys = 1000
	require.Equal(t, "ldap", h.only(t).User)
	require.Regexp(t, `crontab:2: .* no user "ldap".*\n.*root does not own it.*\n.*commented out, at /etc/crontab:1`, strings.Join(h.table(t, "UTC").Notes, "\n"))
}

func TestJobsOfPrivateTablesStayPrivate(t *testing.T) {
	h := host{}.add("etc/crontab", "0 0 * * * root x")
	public := h.table(t, "UTC")
	require.False(t, public.Private)
	h["var/spool/cron/crontabs/ann"] = &fstest.MapFile{Data: []byte("0 0 * * * x --password y\n"), Mode: 0o600}
	merged, err := importer.Merge(map[string]importer.Table{"a": h.table(t, "UTC"), "b": public})
	require.NoError(t, err)
	require.True(t, merged.Private)
}

func TestCronStepsAsideForTimers(t *testing.T) {
	const line = "0 0 * * * root "
	for text, runs := range map[string]bool{
		line + "test -e MARK || X=1 /bin/x >/dev/null 2>&1":        false,
		line + `test -x /bin/x -a \! -d MARK && sleep 1 && x`:      false,
		line + "[ -x /bin/x ] && if [ ! -d MARK ]; then x; fi":     false,
		line + "if [ ! -d MARK ] && [ -x /x ] ; then x ; fi":       false,
		"#!/bin/sh\nif [ -d MARK ]; then\n # skip\n exit 0\nfi":    false,
		"#!/bin/sh\n[ ! -d MARK ] || exit 0":                       false,
		line + "test -d MARK && x":                                 true,
		line + "x; test -d MARK || y":                              true,
		line + "if [ ! -d MARK ]; then x; else y; fi":              true,
		"#!/bin/sh\nif [ -d MARK ]; then\n systemctl reload x\nfi": true,
		"#!/bin/sh\n[ -d MARK ] || exit 0":                         true,
	} {
		file := []string{"etc/cron.d/x", strings.ReplaceAll(text, "MARK", "/run/systemd/system")}
		if text[0] == '#' {
			file[0] = "etc/cron.daily/x"
		}
		require.Equal(t, runs, len(service("ExecStart=/bin/a").add(file...).table(t, "UTC").Jobs()) == 2, text)
		host{}.add(file...).only(t)
	}
}

func TestStaticTimerMustBeMasked(t *testing.T) {
	h := service("ExecStart=/bin/a").add(units+"timers.target.wants/a.timer", "-> ../a.timer")
	require.Contains(t, string(h.table(t, "UTC").YAML()), "systemctl mask --now a.timer\n")
}

func TestRedHatAcceptsDots(t *testing.T) {
	for _, file := range []string{"etc/cron.d/a.cron", "etc/cron.daily/a.sh"} {
		h := host{}.add(file, "0 0 * * * root x", file+".rpmsave", "0 0 * * * root x")
		require.Empty(t, h.table(t, "UTC").Jobs())
		h.add("etc/os-release", `ID="amzn"`).only(t)
		h.add("etc/os-release", "", "etc/redhat-release", "").only(t)
	}
}

func TestMergeRunsEachJobWhereItWas(t *testing.T) {
	const rotate, dump = "0 0 * * * rotate\n", "0 2 * * * dump\n"
	table, err := importer.Merge(map[string]importer.Table{
		"web1": host{}.add("var/spool/cron/crontabs/ann", rotate+rotate).table(t, "UTC"),
		"web2": host{}.add("var/spool/cron/ann", dump+rotate).table(t, "UTC"),
		"far":  host{}.add("var/spool/cron/tabs/ann", rotate).table(t, "Asia/Tokyo"),
	})
	require.NoError(t, err)
	got := map[string][]string{}
	for _, j := range requireSameJobs(t, table) {
		require.Equal(t, job.EachWorker, j.Each)
		require.Equal(t, "ann", j.User)
		got[j.Name] = j.Hosts
	}
	require.Equal(t, map[string][]string{"ann/rotate": {"web1", "web2"}, "web1/ann/rotate-2": {"web1"}, "web2/ann/dump": {"web2"}, "far/ann/rotate": {"far"}}, got)
}

func TestAnyUnitGivesValidFile(t *testing.T) {
	name := rapid.SampledFrom(strings.Fields(`ExecStart ExecStartPre User Group Environment EnvironmentFile WorkingDirectory TimeoutSec
		Description ConditionPathExists OnCalendar RandomizedDelaySec Unit Wants`))
	value := rapid.SliceOfN(rapid.SampledFrom(strings.Split("a|A=|/| |'|\"|\\|%|%I|$|${|}|;|-|+|@|~|*|:|1|..|99y|\xff|\x00|\u2028|\n|[|#|.service", "|")), 0, 6)
	lines := rapid.SliceOfN(rapid.Custom(func(t *rapid.T) string {
		return "\n" + name.Draw(t, "name") + "=" + strings.Join(value.Draw(t, "value"), "")
	}), 0, 3)
	rapid.Check(t, func(t *rapid.T) {
		text := strings.Join(lines.Draw(t, "lines"), "")
		table := service("ExecStart=/bin/a"+text).add(local+"a.timer", daily+text).table(t, "UTC")
		require.NotEmpty(t, table.Entries)
		requireSameJobs(t, table)
	})
}

func TestOnlyStockLinesAreSplit(t *testing.T) {
	for line, split := range map[string]bool{
		"test -x /usr/sbin/anacron || ( cd / && run-parts --report /etc/cron.daily )": true,
		"nice run-parts /etc/cron.daily/":                                             true,
		"test -e /primary && run-parts /etc/cron.daily && report":                     false,
		"run-parts /srv/first; run-parts '/etc/cron.daily'>/log":                      false,
		"test -x /usr/lib/cron/run-crons && /usr/lib/cron/run-crons":                  false,
	} {
		j := host{}.add("etc/crontab", "0 0 * * * root "+line, "etc/cron.daily/a", "#!/bin/sh").only(t)
		want := []string{"/bin/sh", "-c", line}
		if split {
			want = []string{"/etc/cron.daily/a"}
		}
		require.Equal(t, want, j.Command)
	}
}

func TestAnacronIsSwitchedOffWhole(t *testing.T) {
	h := host{}.add("etc/anacrontab", "", units+"anacron.timer", daily, wanted+"anacron.timer", "",
		local+"multi-user.target.wants/anacron.service", "", "etc/crontab", "0 0 * * * root backup /var/spool/anacron")
	require.Contains(t, string(h.table(t, "UTC").YAML()), "disable --now anacron.timer anacron.service\n")
	require.Equal(t, "crontab/backup", h.only(t).Name)
}

func TestServiceThatWantsItsTimer(t *testing.T) {
	require.Equal(t, []string{"/bin/a"}, service("ExecStart=/bin/a\n[Unit]\nWants=a.timer").only(t).Command)
}

func TestConditionsAreTestedAsRoot(t *testing.T) {
	j := service("User=ann\nExecStart=/bin/a\n[Unit]\nConditionPathExists=/root/on").only(t)
	require.Equal(t, "root", j.User)
	require.Regexp(t, `\ntest -e /root/on .*\nrunuser -u ann -- /bin/a`, j.Command[2])
}

func TestMonotonicTimers(t *testing.T) {
	timer := func(times string) host { return service("ExecStart=/bin/a").add(local+"a.timer", "[Timer]\n"+times) }
	require.Equal(t, "@every 15m", timer("OnBootSec=5\nOnUnitActiveSec=15min").only(t).Schedule)
	require.Equal(t, "@every 24h", timer("OnActiveSec=0\nOnUnitActiveSec=1d").only(t).Schedule)
	for _, times := range []string{"OnUnitActiveSec=1h", "OnBootSec=5\nOnUnitInactiveSec=1h"} {
		require.Empty(t, timer(times).table(t, "UTC").Jobs(), times)
	}
}

func TestNotesNameDifferences(t *testing.T) {
	for says, files := range map[string][]string{
		"a.timer starts the same service": {units + "b.timer", daily + "\nUnit=a.service", wanted + "b.timer", ""},
		"The service starts a.timer":      {local + "a.service.d/1.conf", "[Unit]\nWants=a.timer\n[Service]\nDynamicUser=yes"},
		"--allow-sudo":                    {"etc/crontab", "0 0 * * * ann sudo x"},
		"left out: @reboot":               {"etc/crontab", "@reboot root x"},
		"a.sh: left out":                  {"etc/cron.daily/a.sh", ""},
	} {
		require.Contains(t, strings.Join(service("ExecStart=/bin/a").add(files...).table(t, "UTC").Notes, "\n"), says)
	}
}

func TestDifferencesOfAHostHaveNotes(t *testing.T) {
	const good = "0 1 * * * root a\n"
	notes := func(files ...string) string { return strings.Join(host{}.add(files...).table(t, "UTC").Notes, "\n") }
	for _, bad := range []string{"61 1 * * * root b", "nonsense"} {
		require.Contains(t, notes("etc/cron.d/a", good+bad), "ignores a whole table", bad)
		require.NotContains(t, notes("etc/cron.d/a", good+bad, "etc/redhat-release", ""), "ignores a whole table", bad)
	}
	require.Contains(t, notes("etc/cron.d/a", good+"nonsense"), "a:2: left out")
	require.Contains(t, notes("etc/cron.d/a", good+"CRON_TZ=Asia/Tokyo"), "Debian's cron ignores it")
	require.Equal(t, "/etc/environment: cron gives its jobs these variables, and Belfry does not; add those that a job needs to env: LANG, http_proxy",
		notes("etc/cron.d/a", good, "etc/cron.d/b", good, "etc/environment", "# A=b\nPATH=/bin\nLANG=de\nexport http_proxy=secret"))
}

func TestCommandThatNamesShellGetsIt(t *testing.T) {
	require.Equal(t, "/bin/sh", host{}.add("etc/cron.d/a", "0 1 * * * root $SHELL a").only(t).Env["SHELL"])
	require.Equal(t, "/bin/bash", host{}.add("etc/cron.d/a", "SHELL=/bin/bash\n0 1 * * * root $SHELL a").only(t).Env["SHELL"])
}

func TestRedHatsListsOfScripts(t *testing.T) {
	for list, name := range map[string]string{"jobs.deny": "purge", "jobs.allow": "rotate"} {
		h := host{}.add("etc/cron.daily/purge", "true", "etc/cron.daily/rotate", "true", "etc/cron.daily/"+list, name)
		require.Len(t, h.table(t, "UTC").Jobs(), 2, "Debian knows no such list")
		require.Equal(t, "cron.daily/rotate", h.add("etc/redhat-release", "9").only(t).Name)
	}
}

func TestAnacronWithItsOwnTableStays(t *testing.T) {
	for options, jobs := range map[string]int{"-s -t $HOME/tab": 1, "-st/home/app/tab": 1, "-s": 0, "-t /etc/anacrontab": 0, "-s | logger -t x": 0} {
		h := host{}.add("etc/anacrontab", "", "var/spool/cron/crontabs/app", "@hourly /usr/sbin/anacron "+options)
		require.Len(t, h.table(t, "UTC").Jobs(), jobs, options)
	}
}
