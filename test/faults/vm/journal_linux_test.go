package vm

import (
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	journalFile = "journal"
	// Each of the jobs is due once in a period.
	jobs, period = 3, 2 * time.Second
	// Commands write where they run.
	inGuest, onHost = "guest", "host"
)

// start is a line of the journal.
type start struct {
	id      run.ID
	due, at time.Time
	where   string
}

// jobFile returns jobs that must never be repeated, and that catch up on every due time.
func (m *machine) jobFile() string {
	const line = "echo start $BELFRY_RUN_ID $BELFRY_DUE $(date +%s)"
	// QEMU appends single bytes, so commands on the host need a file of their own.
	command := fmt.Sprintf("if [ -d %[2]s ]; then %[1]s host >>%[2]s/host-journal; else %[1]s guest >/dev/ttyS1; fi", line, m.dir)
	var file strings.Builder
	file.WriteString("jobs:\n")
	for i := range jobs {
		fmt.Fprintf(&file, "- {name: bill-%d, schedule: '*/%d * * * * *', seconds: true, on_lost: fail, overlap: allow, catch_up: {policy: all, window: 1h}, command: '%s'}\n",
			i, period/time.Second, command)
	}
	return file.String()
}

func (m *machine) starts() (all []start) {
	line := regexp.MustCompile(`start (\S+) (\S+) (\d+) (guest|host)`)
	for _, words := range line.FindAllStringSubmatch(m.read(journalFile)+m.read("host-journal"), -1) {
		due, err := time.Parse(time.RFC3339, words[2])
		require.NoError(m.t, err)
		seconds, err := strconv.ParseInt(words[3], 10, 64)
		require.NoError(m.t, err)
		all = append(all, start{run.ID(words[1]), due, time.Unix(seconds, 0), words[4]})
	}
	return all
}

// awaitStart waits for the start of a run that is not due yet, and returns its due time.
func (m *machine) awaitStart(where string) (due time.Time) {
	now := m.now()
	site.Await(m.t, patience, "a new run on the "+where, func() bool {
		all := m.starts()
		i := slices.IndexFunc(all, func(s start) bool { return s.where == where && s.due.After(now) })
		if i >= 0 {
			due = all[i].due
		}
		return i >= 0
	})
	return due
}

// requireAtMostOnce returns the runs that have started.
func (m *machine) requireAtMostOnce() map[run.ID]bool {
	started := map[run.ID]bool{}
	var repeated []string
	for _, s := range m.starts() {
		if started[s.id] {
			repeated = append(repeated, fmt.Sprint(s.id, " due ", s.due))
		}
		started[s.id] = true
	}
	require.Empty(m.t, repeated, "these runs have started twice")
	return started
}

// requireEachDueTime waits until each due time from the first until now has started once, or is dead because of a fault.
func (m *machine) requireEachDueTime(first time.Time, deadLetters func() string) {
	var all []run.ID
	now := m.now()
	for due := first; due.Before(now); due = due.Add(period) {
		for i := range jobs {
			all = append(all, run.NewID(fmt.Sprint("bill-", i), due, ""))
		}
	}
	var notStarted, missing []run.ID
	defer func() {
		m.t.Logf("of %d due times, %d did not start. Without a dead letter: %v", len(all), len(notStarted), missing)
	}()
	site.Await(m.t, patience, "a start or a dead letter for each due time", func() bool {
		dead, started := m.requireExcused(deadLetters()), m.requireAtMostOnce()
		notStarted = slices.DeleteFunc(slices.Clone(all), func(id run.ID) bool { return started[id] })
		missing = slices.DeleteFunc(slices.Clone(notStarted), func(id run.ID) bool { return dead[id] })
		return len(missing) == 0
	})
}
