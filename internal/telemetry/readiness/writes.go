package readiness

import "time"

// refusalExpiry is how long a refusal counts. A server that is not ready gets no requests, so it
// would never find out that it can write again.
const refusalExpiry = 30 * time.Second

// Refusal says that Kafka has refused all records for a topic from Since to Last.
type Refusal struct {
	Topic, Error string
	// Certain says that this is no single wrong answer: the topic does not exist, or records were given up.
	Certain     bool
	Since, Last time.Time
}

// Expired reports whether the refusal is too old to say anything about now.
func (r Refusal) Expired(now time.Time) bool { return now.Sub(r.Last) > refusalExpiry }

// Writes contains the facts about what a process writes outside of transactions.
type Writes struct {
	Name     string
	Refusals []Refusal
}

// Reasons returns why the process is not ready. A single refusal is no reason, unless it is certain.
func (w Writes) Reasons(now time.Time) (reasons []Reason) {
	for _, r := range w.Refusals {
		lasting := r.Certain || overdue(r.Since, r.Last)
		if lasting && !r.Expired(now) {
			reasons = append(reasons, Role{Name: w.Name}.reason(WritesRefused, r.Since, "cannot write to topic %s: %s", r.Topic, r.Error))
		}
	}
	return reasons
}
