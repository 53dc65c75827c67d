package client

import (
	"context"
	"maps"
	"net/http"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
)

// post is a request to change something.
type post struct {
	// path follows that of the job or the run, for postJob and postRun.
	path       string
	body       any
	key        string
	keepLonger bool
	admin.SendOptions
}

func (p *post) header() http.Header {
	header := http.Header{}
	if !p.DryRun {
		maps.Copy(header, keyed(p.key))
	}
	if p.Batch != nil {
		header.Set(admin.BatchAgeHeader, strconv.FormatInt(p.Batch.Age().Milliseconds(), 10))
	}
	var prefer []string
	if p.Recalls != nil {
		prefer = append(prefer, admin.PreferAsync)
	}
	if p.keepLonger {
		prefer = append(prefer, admin.PreferKeepLonger)
	}
	if len(prefer) > 0 {
		header.Set("Prefer", strings.Join(prefer, ", "))
	}
	return header
}

// postOrCheck posts a change, or in a dry run asks only for its checks. Servers up to 0.7 refuse
// the unknown parameter, so they send nothing either.
func (c *Client) postOrCheck(ctx context.Context, p post, answer any) error {
	if !p.DryRun {
		return c.do(ctx, http.MethodPost, p.path, p.header(), p.body, answer)
	}
	separator := "?"
	if strings.Contains(p.path, "?") {
		separator = "&"
	}
	err := c.do(ctx, http.MethodPost, p.path+separator+"dry_run=true", p.header(), p.body, answer)
	if err != nil && strings.Contains(err.Error(), "unknown query parameter") {
		return admin.ErrWouldSend
	}
	return err
}

// postRequest sends a request whose answer is a receipt.
func (c *Client) postRequest(ctx context.Context, p post) (sent admin.Receipt, err error) {
	err = c.postOrCheck(ctx, p, &sent)
	if err == nil && p.DryRun {
		return sent, admin.ErrWouldSend
	}
	return sent, err
}

// postJob sends a request about a job.
func (c *Client) postJob(ctx context.Context, name string, p post) (admin.Receipt, error) {
	p.path = jobPath(name) + p.path
	sent, err := c.postRequest(ctx, p)
	return sent, ifMissing(err, &admin.NoJobError{Job: name})
}

// postRun sends a request about a run.
func (c *Client) postRun(ctx context.Context, r admin.RunRef, p post) (admin.Receipt, error) {
	p.path = runPath(r.ID) + p.path
	sent, err := c.postRequest(ctx, p)
	if noJob := (&admin.NoJobError{Job: r.Job}); err != nil && strings.HasSuffix(err.Error(), noJob.Error()) {
		return sent, noJob
	}
	return sent, ifMissing(ifNotRepeated(err, r.ID), &admin.NoRunError{Prefix: string(r.ID)})
}
