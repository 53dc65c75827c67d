package app

import (
	"bytes"
	"context"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/notify"
)

// deliver starts the delivery of notices, which link to the pages at url. Without settings it returns nil,
// and only warns if no other server delivers them. db is nil if the process has no history.
func (n *process) deliver(ctx context.Context, settings *notify.Settings, url, data string, db *history.DB) (service *notify.Service) {
	if settings != nil {
		service = notify.New(notify.Options{
			Name: n.Name, URL: url, Data: data, Kafka: n.Kafka, Names: n.Names, Settings: *settings, Registry: n.Registry, Log: n.Log,
		})
		n.roles.start(ctx, "notices", service.Run)
	}
	monitor := &notify.Monitor{Service: service, Topics: n.topics, History: db, Log: n.Log}
	n.roles.start(ctx, "monitor of notices", monitor.Run)
	return service
}

// isDeliveryReport reports whether a record of the access topic is a server's, and no token.
func isDeliveryReport(r *kgo.Record) bool {
	return bytes.HasPrefix(r.Key, []byte(run.DeliveryKeyPrefix))
}
