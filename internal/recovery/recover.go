package recovery

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// mirrorQuiet is how long a copy must have got no record. Members send several heartbeats in that time.
const mirrorQuiet = 5 * time.Second

// Recovered says what the new Kafka has got from a mirror's copy, and what may have run.
type Recovered struct {
	Moved
	MirrorReport
	// At is when the doubt ends.
	At time.Time `json:"at"`
	// Missing are the topics of which there is no copy.
	Missing []string `json:"missing_topics"`
}

// Recover makes an installation on the Kafka of to from a mirror's copy of a lost one. It resets the states
// as Restore does, and writes them as Move does. It does not change the copy, and can be repeated.
func Recover(ctx context.Context, from, to *scan.Topics) (Recovered, error) {
	r := &recoverer{move: move{from: from, to: to, mirrored: true}}
	for _, step := range []func(context.Context) error{r.survey, r.identify, r.checkCopy, r.copy} {
		if err := step(ctx); err != nil {
			return Recovered{}, err
		}
	}
	r.result.Moved = r.done
	return r.result, r.copyOutput(ctx)
}

// recoverer is one call of Recover.
type recoverer struct {
	move
	result Recovered
}

// checkCopy refuses topics that still get records. Their ends become the mark of the import.
func (r *recoverer) checkCopy(ctx context.Context) error {
	n := r.from.Names
	for _, name := range []string{n.Commands(), n.Timers(), n.TimerState(), n.Access(), n.Audit()} {
		if !r.has(name) {
			r.result.Missing = append(r.result.Missing, name)
		}
	}
	before, err := r.ends(ctx)
	if err != nil || !clock.Sleep(ctx, mirrorQuiet) {
		return cmp.Or(err, ctx.Err())
	}
	after, err := r.ends(ctx)
	if err == nil && after != before {
		err = errors.New(`the copy is still receiving records. Wait until the mirror has caught up. If the old Kafka works, use "belfry move", which loses nothing`)
	}
	r.mark = digest(r.fromID + after)
	return err
}

// ends describes where the topics end to which members write.
func (r *recoverer) ends(ctx context.Context) (text string, err error) {
	for _, name := range []string{r.from.Names.State(), r.from.Names.Events(), r.from.Names.Members()} {
		if r.has(name) {
			ends, failed := fetch.EndOffsets(ctx, r.from.Client, name)
			text, err = fmt.Sprint(text, ends), cmp.Or(err, failed)
		}
	}
	return text, err
}

// copy writes the jobs and activates the new Kafka. If an earlier call has written them, it
// works out the same report again.
func (r *recoverer) copy(ctx context.Context) error {
	mirror := &Mirror{Kafka: r.from.Kafka, Names: r.from.Names, Shards: r.from.Shards, Topics: r.topics}
	requests, err := mirror.TimerRequests(ctx)
	if err != nil {
		return err
	}
	if err = r.resume(ctx); err == nil && !r.done.Earlier {
		err = r.copyAllButJobs(ctx, requests)
		r.result.At = time.Now().UTC()
	}
	if err != nil {
		return err
	}
	v, err := mirror.Recover(ctx, requests, r.result.At)
	if err != nil {
		return err
	}
	r.result.MirrorReport = *v
	records, err := r.records(ctx, v.States)
	if err == nil && !r.done.Earlier {
		err = r.importRecovery(ctx, v, records)
	}
	if err != nil {
		return err
	}
	return activateAfter(ctx, r.to, r.result.At)
}

// resume finds out whether an earlier call has written the jobs, and where its doubt has ended.
func (r *recoverer) resume(ctx context.Context) (err error) {
	if r.to.Shards, err = r.to.Admin().Shards(ctx); errors.Is(err, topicadmin.ErrNoTopics) {
		return nil
	} else if err != nil {
		return err
	}
	if r.done.Earlier, err = Imported(ctx, r.importOptions()); err != nil || !r.done.Earlier {
		return err
	}
	stored, err := states.Read(ctx, r.to, "")
	for _, gaps := range stored.Gaps {
		for _, gap := range gaps {
			if gap.Reason == run.ReasonRestored && gap.To.After(r.result.At) {
				r.result.At = gap.To
			}
		}
	}
	left, errLeft := topics.MarkedMove(ctx, r.to)
	if left != nil && left.AwaySince.After(r.result.At) {
		return fmt.Errorf("this copy was recovered before, and the jobs have since moved to %s", left.To)
	}
	return cmp.Or(err, errLeft)
}

func (r *recoverer) copyAllButJobs(ctx context.Context, requests []*kgo.Record) error {
	for _, step := range []func(context.Context) error{r.prepareLike, r.copyLedger, r.copyTimers} {
		if err := step(ctx); err != nil {
			return err
		}
	}
	var copies []*kgo.Record
	for _, request := range requests {
		copies = append(copies, &kgo.Record{Topic: r.to.Names.Timers(), Key: request.Key, Value: request.Value})
	}
	return produce(ctx, r.to.Client, r.to.Names, copies...)
}

func (r *recoverer) importRecovery(ctx context.Context, v *MirrorReport, records []*kgo.Record) error {
	if _, err := r.to.Admin().EnsureTopics(ctx, r.done.Clusters, 0, topicadmin.EnsureOptions{}); err != nil {
		return fmt.Errorf("creating the topics: %w", err)
	}
	for _, end := range v.Records {
		records = append(records, &kgo.Record{Topic: r.counterpart(end.Topic), Key: end.Key, Value: end.Value})
	}
	return r.importJobs(ctx, records, v.States, v.Gaps)
}
