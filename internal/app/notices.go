package app

import (
	"context"

	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// deliver starts the delivery of notices, which link to the pages at url. Without settings it returns nil,
// and only warns if no other server delivers them. db is nil if the process has no history.
func (n *process) deliver(ctx context.Context, settings *notify.Settings, url, data string, db *history.DB) (service *notify.Service) {
	if settings != nil {
		service = notify.New(notify.Options{
			Name: n.Name, URL: url, Data: data, Kafka: n.Kafka, Names: n.Names, Settings: *settings, Registry: n.Registry, Log: n.Log,
			Output: n.topics.Output, Deletions: n.topics.Deletions,
		})
		n.roles.start(ctx, "notices", service.Run)
	}
	monitor := &notify.Monitor{Service: service, Topics: n.topics, History: db, Log: n.Log}
	n.roles.start(ctx, "monitor of notices", monitor.Run)
	return service
}
