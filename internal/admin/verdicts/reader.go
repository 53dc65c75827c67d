package verdicts

import "context"

// Reader is the part of admin.Inspector that is about due times.
type Reader interface {
	// Explain says what happened to the due times of a job. It returns a *jobs.NotFoundError
	// if the job has neither a definition nor events.
	Explain(ctx context.Context, name string, s Span) (Explained, error)
}
