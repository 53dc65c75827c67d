package mutate

import (
	"context"
	"slices"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// produce writes records with cl. It returns when all are acknowledged, or with a
// *topicadmin.StallError when Kafka does not take them.
func (s *Mutator) produce(ctx context.Context, with topicadmin.Producer, records []*kgo.Record) error {
	if err := s.refuseIfMoved(ctx, records); err != nil {
		return err
	}
	if len(records) > 0 {
		if err := admin.BeginWriting(ctx); err != nil {
			return err
		}
	}
	failed, err := topicadmin.NewAdmin(s.topics.Client, s.topics.Names).Produce(ctx, with, records, s.onStall)
	if failed != nil {
		return unwritten(failed, err)
	}
	if err == nil && s.onPassive != nil {
		s.firstWrite.Do(func() {
			if s.passive(ctx) {
				s.onPassive(nothingRunsHere)
			}
		})
	}
	return err
}

// refuseIfMoved returns admin.ErrMoved if records would stay behind. Tokens can still be changed, because they
// guard the history that this server goes on showing.
func (s *Mutator) refuseIfMoved(ctx context.Context, records []*kgo.Record) error {
	aboutJobs := slices.ContainsFunc(records, func(r *kgo.Record) bool {
		return r.Topic != s.topics.Names.Access() && r.Topic != s.topics.Names.Audit()
	})
	if aboutJobs && s.moved != nil && s.moved(ctx) {
		return admin.ErrMoved
	}
	return nil
}

const nothingRunsHere = "this Kafka is passive, so nothing runs here; if the jobs have moved, repeat this on the Kafka that has them"

// passive reports whether the Kafka is known to be passive.
func (s *Mutator) passive(ctx context.Context) bool {
	passive, err := admin.ShareRead(ctx, s.topics.Batch, "passive", 1, s.topics.Admin().Passive)
	return err == nil && passive
}

// resultWarnsOfPassive reports whether the result of a change needs nothingRunsHere.
func (s *Mutator) resultWarnsOfPassive(ctx context.Context) bool {
	return s.onPassive == nil && s.passive(ctx)
}
