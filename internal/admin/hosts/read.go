package hosts

import (
	"context"
	"fmt"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// Read returns the hosts that have joined, from the access topic.
func Read(ctx context.Context, t *scan.Topics) (r host.Registry, err error) {
	err = t.ReadAll(ctx, t.Names.Access(), nil, func(record *kgo.Record) error {
		topic.ApplyHost(&r, string(record.Key), record.Value)
		return nil
	})
	if err != nil {
		return r, fmt.Errorf("reading the hosts: %w", err)
	}
	return r, nil
}

// Check returns the findings about joined hosts that cannot connect or whose join files expire,
// for a status. A caller who may not read the access topic gets none.
func Check(ctx context.Context, t *scan.Topics) []topicadmin.Finding {
	r, err := Read(ctx, t)
	if err != nil && !kafka.Denied(err) && kafka.Classify(err) != kafka.ClassTopicGone {
		return []topicadmin.Finding{topicadmin.Unchecked(diagnosis.HostsCheck, err)}
	}
	return diagnosis.Hosts(&r, t.CurrentTime())
}

// Unlisted returns, by host, the Kafka users that were made for hosts which have no record any more. That happens when the
// topics are deleted, and these hosts still have access. A caller who may not describe ACLs gets none.
func Unlisted(ctx context.Context, t *scan.Topics, r *host.Registry) map[string][]string {
	unlisted := map[string][]string{}
	if r.Listener != nil { // up makes its users from the records
		return unlisted
	}
	users, _ := acl.NewAdmin(t.Client, t.Names).UsersWithRights(ctx, t.Names.Control())
	for _, h := range r.Hosts {
		users = slices.DeleteFunc(users, h.HasUser)
	}
	generated := regexp.MustCompile(`^` + regexp.QuoteMeta(host.UserPrefix) + `(.+)\.[a-z2-7]{8}$`)
	for _, user := range users {
		if found := generated.FindStringSubmatch(user); found != nil {
			unlisted[found[1]] = append(unlisted[found[1]], user)
		}
	}
	return unlisted
}
