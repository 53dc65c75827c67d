package status

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/member"
)

const expiredCheck = "expired records"

// addLoss adds a problem to the status if Kafka has deleted records that no scheduler had read, as after a very long
// stop. It says which runs and requests may be lost, and makes the level at least a warning.
func addLoss(roster *member.Roster, s *Status) {
	var loss member.Loss
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Status == member.StatusLive {
			loss.Add(m.Loss)
		}
	}
	if loss.At.IsZero() {
		return
	}
	sentences := []string{"Kafka deleted records while no scheduler was running"}
	remedy := "send the requests of that time again, such as pauses and manual runs"
	if loss.Runs > 0 {
		sentences = append(sentences, fmt.Sprintf("Unfinished runs (%d) may have started, so they were cancelled and do not start again", loss.Runs))
		remedy = `list them with "belfry runs --state cancelled". Check whether their work was done, and backfill it if not`
	}
	if !loss.DueFrom.IsZero() {
		sentences = append(sentences, fmt.Sprintf("It is not known which due times from %s to %s have run, so none is caught up",
			loss.DueFrom.UTC().Format(time.RFC3339), loss.At.UTC().Format(time.RFC3339)))
		remedy = `check which work of that time was done, and run the rest with "belfry backfill"`
	}
	if loss.Requests > 0 {
		sentences = append(sentences, "Requests that were sent during the stop may be lost")
	}
	s.Problems = append(s.Problems, Problem{Check: expiredCheck, Problem: strings.Join(sentences, ". "), Remedy: remedy})
	s.Sentence += " Records have expired during a long stop."
	if s.Level == LevelOK {
		s.Level = LevelWarning
	}
}
