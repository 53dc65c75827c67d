package client

import (
	"context"
	"maps"
	"net/http"
	"net/url"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/requests"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/runs"
)

// post is a request to change something.
type post struct {
	call       call
	key        string
	keepLonger bool
	group      string
	options    requests.SendOptions
}

// header returns the fields that carry the options of the request. A dry run has no idempotency key.
func (p *post) header() http.Header {
	header := http.Header{}
	if !p.options.DryRun {
		maps.Copy(header, keyed(p.key))
	}
	if p.options.Batch != nil {
		header.Set(routes.BatchAgeHeader, strconv.FormatInt(p.options.Batch.Age().Milliseconds(), 10))
	}
	if p.group != "" {
		header.Set(routes.GroupHeader, url.QueryEscape(p.group))
	}
	var prefer []string
	if p.options.Recalls != nil {
		prefer = append(prefer, routes.PreferAsync)
	}
	if p.keepLonger {
		prefer = append(prefer, routes.PreferKeepLonger)
	}
	if len(prefer) > 0 {
		header.Set("Prefer", strings.Join(prefer, ", "))
	}
	return header
}

// postOrCheck posts a change, or in a dry run asks only for its checks. The routes for dead letters and for
// the holds of many jobs do not take the parameter dry_run. They refuse it once they have checked the role, and
// the result is then change.ErrWouldSend.
func (c Writer) postOrCheck(ctx context.Context, p post, answer any) error {
	r := p.call.withHeader(p.header())
	if !p.options.DryRun {
		return c.client.do(ctx, r, answer)
	}
	r.dryRun, r.query = true, given("dry_run", "true")
	maps.Copy(r.query, p.call.query)
	err := c.client.do(ctx, r, answer)
	if refused := problemWith(err, http.StatusUnprocessableEntity); refused != nil && refused.concerns("query.dry_run") {
		return change.ErrWouldSend
	}
	return err
}

// postRequest sends a request whose answer is a receipt. A dry run that passes returns change.ErrWouldSend with it.
func (c Writer) postRequest(ctx context.Context, p post) (sent requests.Receipt, err error) {
	err = c.postOrCheck(ctx, p, &sent)
	if err == nil && p.options.DryRun {
		return sent, change.ErrWouldSend
	}
	return sent, err
}

// postJob sends a request about the named job, and turns a 404 into a *jobs.NotFoundError.
func (c Writer) postJob(ctx context.Context, name string, p post) (requests.Receipt, error) {
	sent, err := c.postRequest(ctx, p)
	return sent, ifMissing(err, &jobs.NotFoundError{Job: name})
}

// postRun sends a request about a run. It tells a missing run from one whose job was deleted, which both get a 404.
func (c Writer) postRun(ctx context.Context, r runs.Ref, p post) (requests.Receipt, error) {
	sent, err := c.postRequest(ctx, p)
	missing := problemWith(err, http.StatusNotFound)
	if missing == nil {
		return sent, ifNotRepeated(err, r.ID)
	}
	if missing.Code == routes.CodeNoJob {
		return sent, &jobs.NotFoundError{Job: r.Job}
	}
	return sent, &runs.NotFoundError{Prefix: string(r.ID)}
}
