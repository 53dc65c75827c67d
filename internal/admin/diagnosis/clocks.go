package diagnosis

import (
	"fmt"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

const (
	// ClocksCheck compares the clocks of the members with that of the reader.
	ClocksCheck = "clocks"
	// ClockWaitCheck finds the jobs that wait because a scheduler's clock may be wrong, or is behind their last decision.
	ClockWaitCheck = "jobs waiting for a clock"
)

// WrongClocks returns a finding for each of the first schedulers and workers whose clock differs from the reader's or
// from Kafka's. If all differ by the same time, it blames the reader's clock in one finding.
func WrongClocks(roster *member.Roster) (findings []topicadmin.Finding) {
	const remedy = `synchronize the clock, and check it with "timedatectl"; see docs/runbooks/ClocksDiffer.md`
	if ahead, all := allAhead(roster); all {
		problem := fmt.Sprintf("this host's clock is %s those of all schedulers and workers", aheadOrBehind(-ahead))
		return []topicadmin.Finding{{Check: ClocksCheck, Problem: problem, Remedy: remedy}}
	}
	for i := range roster.Members {
		problem := clockProblem(&roster.Members[i])
		if problem != "" && len(findings) < namedJobs {
			findings = append(findings, topicadmin.Finding{Check: ClocksCheck, Problem: problem, Remedy: remedy})
		}
	}
	return findings
}

// allAhead reports whether there are several live members whose clocks all differ from the reader's by about the same
// time, and by how much they are ahead. The reader's own clock is then the likely fault.
func allAhead(roster *member.Roster) (ahead time.Duration, all bool) {
	live := slices.DeleteFunc(slices.Clone(roster.Members), func(m member.Listed) bool { return m.Status != member.StatusLive && !m.Outvoted })
	if len(live) < 2 {
		return 0, false
	}
	ahead = live[0].ClockAhead()
	differs := func(m member.Listed) bool {
		return m.ClockAhead() == 0 || (m.ClockAhead()-ahead).Abs() > member.ClocksApart
	}
	return ahead, !slices.ContainsFunc(live, differs)
}

// clockProblem says how the clock of a scheduler or worker differs from the reader's, from those of
// the other hosts, or from Kafka's. It returns "" if the clock seems right.
func clockProblem(m *member.Listed) (problem string) {
	switch subject := fmt.Sprintf("the clock of %s on %s", m.ID, m.Host); {
	case m.ClockAhead() != 0:
		problem = fmt.Sprintf("%s is %s this host's", subject, aheadOrBehind(m.ClockAhead()))
	case m.Outvoted:
		problem = subject + " differs from those of the other hosts"
	case m.Status == member.StatusLive && m.AheadOfBrokers().Abs() > member.ClockTolerance:
		problem = fmt.Sprintf("%s is %s Kafka's", subject, aheadOrBehind(m.AheadOfBrokers()))
	}
	if m.Outvoted {
		problem += ", so it leaves its jobs to other schedulers"
	}
	return problem
}

// aheadOrBehind writes a difference between clocks for a sentence, as in "5s ahead of" or "2m0s behind".
func aheadOrBehind(ahead time.Duration) string {
	if ahead < 0 {
		return ahead.Abs().Round(time.Second).String() + " behind"
	}
	return ahead.Round(time.Second).String() + " ahead of"
}

// checkClockWaits returns a problem for each scheduler on which jobs wait because of its clock: that has jumped, or shows a
// time before due times that are already decided. Only a person can say which time is right.
func checkClockWaits(f *Facts) (all []problem) {
	for _, m := range f.live(member.RoleScheduler) {
		if m.ClockDoubt != nil {
			all = append(all, clockDoubt(&m))
			continue
		}
		if m.ClockWait.Jobs == 0 {
			continue
		}
		jobs := fmt.Sprintf("%d jobs wait", m.ClockWait.Jobs)
		switch {
		case f.Limited:
			jobs = "some jobs wait"
		case m.ClockWait.Jobs == 1:
			jobs = "1 job waits"
		}
		what := fmt.Sprintf("%s, because the clock of %s on %s shows %s, and due times up to %s are already decided. Either that clock is behind, or a clock was ahead before",
			jobs, m.ID, m.Host, m.At.UTC().Format(time.RFC3339), m.ClockWait.Until.UTC().Format(time.RFC3339))
		all = append(all, problem{what, `if that time is wrong, correct the clock. If it is right, continue the jobs with "belfry clock accept"`})
	}
	return all
}

// clockDoubt returns the problem of a scheduler that decides nothing for a while,
// because its clock has jumped or is not synchronised after a boot.
func clockDoubt(m *member.Listed) problem {
	cause := "has jumped"
	if m.ClockDoubt.AfterBoot {
		cause = "is not synchronized after a boot"
	}
	what := fmt.Sprintf("jobs wait, because the clock of %s on %s %s, and shows %s. They continue when it is corrected, or in %s",
		m.ID, m.Host, cause, m.At.UTC().Format(time.RFC3339), m.ClockDoubt.Until.Sub(m.At).Round(time.Second))
	return problem{what, `if that time is wrong, correct the clock. If it is right, wait, or continue the jobs with "belfry clock accept"`}
}
