package status

import (
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/member"
)

const clockJumpCheck = "clock jump"

// addClocks adds a problem to the status for each clock of a scheduler or worker that is wrong or
// has jumped. They do not change the level, because the wrong clock may be the reader's, and a
// jump may have been the correction, or the end of a suspend.
func addClocks(roster *member.Roster, s *Status) {
	wrong := diagnosis.WrongClocks(roster)
	for _, f := range wrong {
		s.Problems = append(s.Problems, Problem(f))
	}
	if len(wrong) > 0 {
		s.Sentence += " A clock is wrong."
	}
	problems := len(s.Problems)
	for i := range roster.Members {
		if m := &roster.Members[i]; m.ClockJump != nil {
			s.Problems = append(s.Problems, clockJump(m.ID, m.ClockJump))
		}
	}
	if len(s.Problems) > problems {
		s.Sentence += " A clock has jumped in the last 24 hours."
	}
}

// clockJump returns the problem that says when and in which direction a scheduler's
// clock has jumped, and what that means for due times.
func clockJump(scheduler string, jump *member.ClockJump) Problem {
	direction, effect := "ahead", "Unless the clock comes back, catch_up applies to the due times in between"
	if jump.To.Before(jump.From) {
		direction, effect = "back", "No due time runs twice"
	}
	return Problem{
		Check: clockJumpCheck,
		Problem: fmt.Sprintf("the clock of %s jumped %s, from %s to %s. %s",
			scheduler, direction, jump.From.Format(time.RFC3339), jump.To.Format(time.RFC3339), effect),
		Remedy: `check the time of its host with "timedatectl", unless that was only suspended. While a clock is ahead, timers fire and timed pauses end early`,
	}
}
