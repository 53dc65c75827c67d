package check

import (
	"slices"

	"github.com/belfry-cron/belfry/internal/core/run"
)

// Message is a Kafka message that a run sent, by its headers.
type Message struct {
	Job     string
	Run     run.ID
	Attempt int
	Fence   int64
}

// sends reports whether the job's runs send a message. No edit changes that.
func (b *jobRecord) sends() bool {
	return b != nil && slices.ContainsFunc(b.defs, func(t *definitionSpan) bool { return t.def != nil && t.def.Kafka != nil })
}

// judgeMessages requires that a run which sends a message has exactly one if it has succeeded, and
// none if it has ended otherwise. Only the topic, a timeout or the deletion of its job may kill it.
func (j *judge) judgeMessages() {
	sent := map[*history][]Message{}
	for _, m := range j.e.Messages {
		h := j.history(m.Run, m.Job, j.e.From)
		if h.first(run.EventEnqueued, m.Fence) == nil {
			j.addViolation(RuleMessage, h, h.lastTime(), "a message has fence %d, which the ledger never dispatched", m.Fence)
		}
		if h.generation(m.Fence) == len(h.born) {
			sent[h] = append(sent[h], m)
		}
		j.counts.Messages++
		if m.Attempt > 1 {
			j.counts.Resent++
		}
	}
	for _, h := range j.order {
		b, fin, all := j.jobs[h.job], h.final, sent[h]
		switch {
		case len(all) > 1:
			j.addViolation(RuleMessage, h, h.lastTime(), "it sent %d messages, under the fences %d and %d", len(all), all[0].Fence, all[1].Fence)
		case fin == nil || !b.sends():
		case (fin.State == run.StateSucceeded) != (len(all) == 1):
			j.addViolation(RuleMessage, h, fin.At, "the ledger says %s, and there are %d messages", fin.State, len(all))
		// docs/jobs/kafka-messages.md: "the message is too large or invalid for the topic | failed | the run is dead".
		// docs/reference/jobs.md: "When you delete a job, a command that has started runs to its end, without retries".
		case fin.State == run.StateDead && !j.wasDeleted(b) && !refusedOrLate(fin.Outcome):
			j.addViolation(RuleMessage, h, fin.At, "it was given up (%s), although its topic refused nothing", fin.Reason)
		}
	}
}

func refusedOrLate(o *run.Outcome) bool {
	return o != nil && (o.StartFailure != "" || o.State == run.StateTimedOut)
}
