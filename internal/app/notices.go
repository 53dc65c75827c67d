package app

import (
	"context"
	"sync/atomic"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// noticeTargets passes the settings of notices from their part, which first reads the file, to the service that
// delivers them and reads the file from then on.
type noticeTargets struct {
	settings atomic.Pointer[notify.Settings] // nil if this process delivers none
	service  atomic.Pointer[notify.Service]
}

// openNotices opens the file of settings, which may be nil.
func (o *Node) openNotices(ctx context.Context, st *stack, settings *notify.Settings) *noticeTargets {
	t := &noticeTargets{}
	t.settings.Store(settings)
	if settings == nil || settings.File() == "" {
		return t
	}
	p := part{partKind: kindOf(partNotices), usage: true, try: t.try}
	if !settings.IsOptional() {
		p.setting = []string{settings.File()}
	}
	o.parts.open(ctx, st, p)
	return t
}

func (t *noticeTargets) try(ctx context.Context, _ *roles) error {
	if service := t.service.Load(); service != nil {
		if service.Reports() {
			return alreadyReported(service.FileError())
		}
		return service.FileError()
	}
	settings, err := t.settings.Load().Read(ctx)
	t.settings.Store(settings)
	return alreadyReported(err) // or it will be, by the service
}

// deliver starts the delivery of notices, which link to the pages at url. Without settings it returns nil,
// and only warns if no other server delivers them. db is nil if the process has no history, and returns nil until that is open.
func (n *process) deliver(ctx context.Context, t *noticeTargets, url, data string, db func() *history.DB) (service *notify.Service) {
	if settings := t.settings.Load(); settings != nil {
		service = notify.New(notify.Options{
			Name: n.Name, URL: url, Data: data, Kafka: n.Kafka, Names: n.Names, Settings: *settings, Registry: n.Registry, Log: n.Log,
			Output: n.topics.Output, Deletions: n.topics.Deletions,
		})
		t.service.Store(service)
		n.roles.start(ctx, "notices", service.Run)
	}
	monitor := &notify.Monitor{Service: service, Topics: n.topics, History: db, LowOnSpace: n.lowOnSpace, Log: n.Log}
	n.roles.start(ctx, "monitor of notices", monitor.Run)
	return service
}
