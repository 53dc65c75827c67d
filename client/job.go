package client

import (
	"context"
	"crypto/rand"
	"net/http"
	"time"
)

// Job is the definition of a job. Its fields are those of a job file, and have the same defaults.
type Job struct {
	Name        string `json:"name"`
	Description string `json:"description,omitempty"`
	// Cluster is cluster-a by default.
	Cluster string            `json:"cluster,omitempty"`
	Labels  map[string]string `json:"labels,omitempty"`
	// Schedule is a cron expression, such as "H 6 * * *". Without it, the job runs only on request.
	Schedule string `json:"schedule,omitempty"`
	// Timezone is an IANA name, such as Europe/Berlin.
	Timezone string `json:"timezone,omitempty"`
	HTTP     *Call  `json:"http,omitzero"`
	Retries  int    `json:"retries,omitzero"`
	// Jitter is the longest random delay of a scheduled run, and Timeout the limit of an attempt.
	// Both are rounded up to milliseconds.
	Jitter  time.Duration `json:"-"`
	Timeout time.Duration `json:"-"`
	// Other has all further fields as the API writes them, such as "overlap": "skip". A job that
	// you have read keeps them when you put it again.
	Other map[string]any `json:"-"`
}

// Call is the HTTP request of a job.
type Call struct {
	Method  string            `json:"method,omitempty"`
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers,omitempty"`
	Body    string            `json:"body,omitempty"`
	// Sign is the name of the worker's secret with which the request is signed. Verify checks that signature.
	Sign string `json:"sign,omitempty"`
	// Other has all further fields, as in Job.
	Other map[string]any `json:"-"`
}

// JobStatus is a job as the server has it.
type JobStatus struct {
	// Job has the defaults filled in.
	Job    Job
	Paused bool
	// PauseReason is the reason that was given for the pause.
	PauseReason string
}

// PutJob creates a job, or replaces its whole definition. A paused job stays paused. The token needs the role editor.
// If the job is invalid, the error has the status 422 and names the fields.
func (c *Client) PutJob(ctx context.Context, job Job) error {
	if job.Name == "" {
		return &Error{Status: http.StatusUnprocessableEntity, Detail: "the job has no name"}
	}
	return c.retry(ctx, request{method: http.MethodPut, path: jobPath(job.Name), header: anyVersion(), body: job}, nil)
}

// Job returns a job. If there is none of that name in the token's scope, the error has the status 404.
func (c *Client) Job(ctx context.Context, name string) (JobStatus, error) {
	var row struct {
		Definition struct {
			Job Job `json:"job"`
		} `json:"definition"`
		Paused bool `json:"paused"`
		Pause  struct {
			Reason string `json:"reason"`
		} `json:"pause"`
	}
	err := c.do(ctx, jobPath(name), "", nil, &row)
	return JobStatus{Job: row.Definition.Job, Paused: row.Paused, PauseReason: row.Pause.Reason}, err
}

// PauseJob makes a job skip its due times until ResumeJob. Its timers wait, and runs that have started continue.
// The reason may be empty. The token needs the role operator.
func (c *Client) PauseJob(ctx context.Context, name, reason string) error {
	body := struct {
		Reason string `json:"reason,omitempty"`
	}{reason}
	return c.do(ctx, jobPath(name)+"/pause", rand.Text(), body, nil)
}

// ResumeJob ends a job's pause, if it has one. The token needs the role operator.
func (c *Client) ResumeJob(ctx context.Context, name string) error {
	key := http.Header{"Idempotency-Key": {rand.Text()}}
	return c.retry(ctx, request{method: http.MethodPost, path: jobPath(name) + "/resume", header: key}, nil)
}

// Hold keeps all commands of a job from starting. Unlike a pause, it does not skip their work.
type Hold struct {
	// Name tells it from the job's other holds.
	Name   string `json:"name"`
	Reason string `json:"reason,omitempty"`
	// Until is when it ends by itself. It may be nil.
	Until *time.Time `json:"until,omitzero"`
}

// HoldJob holds a job until ReleaseJob. Running commands finish. The token needs the role operator.
func (c *Client) HoldJob(ctx context.Context, name string, hold Hold) error {
	return c.do(ctx, jobPath(name)+"/hold", rand.Text(), hold, nil)
}

// ReleaseJob ends the job's hold of that name, if it has one. The token needs the role operator.
func (c *Client) ReleaseJob(ctx context.Context, name, hold string) error {
	return c.do(ctx, jobPath(name)+"/release", rand.Text(), Hold{Name: hold}, nil)
}

// DeleteJob deletes a job. Runs that have started continue. The token needs the role editor.
// If the job does not exist, the error has the status 404. That is also so if the response to an earlier try was lost.
func (c *Client) DeleteJob(ctx context.Context, name string) error {
	return c.retry(ctx, request{method: http.MethodDelete, path: jobPath(name), header: anyVersion()}, nil)
}

// anyVersion returns the condition with which a change applies whatever the job's version is, and to a new job.
func anyVersion() http.Header { return http.Header{"If-Match": {"*"}} }
