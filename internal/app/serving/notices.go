package serving

import (
	"context"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/app/process"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// noticeTargets passes the settings of notices from their optional part, which first reads the file, to the service that
// delivers them and reads the file from then on.
type noticeTargets struct {
	settings atomic.Pointer[notify.Settings] // nil if this process delivers none
	service  atomic.Pointer[notify.Service]  // nil until the delivery has started
	// cause is the Cause with which a failure to read the file is reported.
	cause lifecycle.Cause
}

// openNoticeTargets starts to read the file of notice targets as an optional part, if settings name one. settings may be nil.
// A file that the user has not asked for, but that was found beside the job files, never ends the process.
func openNoticeTargets(ctx context.Context, parts *lifecycle.Parts, stack *lifecycle.Stack, settings *notify.Settings) *noticeTargets {
	t := &noticeTargets{}
	t.settings.Store(settings)
	if settings == nil || settings.File() == "" {
		return t
	}
	part := lifecycle.Part{Name: lifecycle.PartNotices, Try: t.try}
	if settings.IsOptional() {
		t.cause = lifecycle.Outage
	} else {
		part.Setting = []string{settings.File()}
	}
	parts.Open(ctx, stack, part)
	return t
}

// try checks the file of notice targets for its optional part. Before the delivery has started, it reads the file itself.
// Afterwards it only asks the service, which keeps the file up to date.
func (t *noticeTargets) try(ctx context.Context, _ *lifecycle.Group) lifecycle.Result {
	if service := t.service.Load(); service != nil {
		return lifecycle.Result{Err: service.FileError(), Cause: t.cause, Usage: true, ReportedElsewhere: service.Reports()}
	}
	settings, err := t.settings.Load().Read(ctx)
	t.settings.Store(settings)
	return lifecycle.Result{Err: err, Cause: t.cause, Usage: true, ReportedElsewhere: true} // by the service, once it runs
}

// deliver starts the delivery of notices, which link to the pages at url. Without settings it returns nil, and only starts
// the monitor that warns if no other server delivers them.
//
// db is nil if the process has no history, and returns nil until that is open. lowOnSpace is nil except in belfry up.
func (t *noticeTargets) deliver(ctx context.Context, p *process.Process, url, data string, db func() *history.DB, lowOnSpace func() time.Time) (service *notify.Service) {
	if settings := t.settings.Load(); settings != nil {
		service = notify.New(notify.Options{
			Name: p.Name, URL: url, Data: data, Kafka: p.Kafka, Names: p.Names, Settings: *settings, Registry: p.Registry, Log: p.Log,
			Output: direct.NewReader(p.Topics).Output, Deletions: func(ctx context.Context, due time.Time) (auditlog.Deletions, error) {
				return auditlog.ReadDeletions(ctx, p.Topics, due)
			},
		})
		t.service.Store(service)
		p.Group.Start(ctx, "notices", service.Run)
	}
	monitor := &notify.Monitor{Service: service, Topics: p.Topics, History: db, LowOnSpace: lowOnSpace, Log: p.Log}
	p.Group.Start(ctx, "monitor of notices", monitor.Run)
	return service
}

// StartNotices starts only the delivery of notices, for a belfry up that has no web address and therefore no server.
// data and lowOnSpace are as in Options.
func StartNotices(ctx context.Context, p *process.Process, parts *Parts, data string, lowOnSpace func() time.Time) {
	service := parts.targets.deliver(ctx, p, "", data, nil, lowOnSpace)
	p.ReportEnds(ctx, service.Ends)
}
