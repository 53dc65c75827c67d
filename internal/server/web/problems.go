package web

import (
	"context"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// blockersFor is how long Kafka's answer is reused, and blockersWait how long the overview
	// waits for it.
	blockersFor  = 5 * time.Second
	blockersWait = 2 * time.Second
	// diagnosedJobs is how many jobs of each search are diagnosed.
	diagnosedJobs = 100
)

// blockers keeps the latest result of kafka.Admin.Blockers.
type blockers struct {
	mu       sync.Mutex
	at       time.Time
	findings []kafka.Finding
}

// problems returns what keeps the reader's jobs from running or changing.
func (s *Site) problems(ctx context.Context, rd reader, o *history.Overview, ahead *forecast) ([]kafka.Finding, error) {
	facts := diagnosis.Facts{Now: rd.clock.now, Limited: !rd.Who.Scope.Whole(), Kafka: s.kafkaBlockers(ctx)}
	links, err := s.links(ctx)
	if err != nil {
		return nil, err
	}
	facts.Graph = links.Graph
	if facts.Members, err = s.o.Reader.Members(ctx, admin.MemberFilter{}); err != nil {
		return nil, fmt.Errorf("reading the members: %w", err)
	}
	// Reading all jobs would be too slow, so the summary says where to look.
	var searches []history.JobSearch
	if o.Aside > 0 {
		searches = append(searches, history.JobSearch{Health: history.HealthAside})
	}
	if o.Late > 0 {
		searches = append(searches, history.JobSearch{Health: history.HealthLate}, history.JobSearch{Health: history.HealthRunning})
	}
	for _, slots := range o.Slots {
		if slots.Workers == 0 {
			searches = append(searches, history.JobSearch{Cluster: slots.Cluster})
		}
	}
	for _, search := range searches {
		search.Limit = diagnosedJobs
		page, err := s.jobPage(ctx, rd, search)
		if err != nil {
			return nil, err
		}
		for i := range page.Jobs {
			row := &page.Jobs[i]
			j := diagnosis.JobOf(&row.Job.Job, row.Paused)
			j.Running, j.Aside, j.Late = row.Running, row.Aside, row.Late && row.Queued > 0
			facts.Jobs = append(facts.Jobs, j)
		}
	}
	for _, j := range ahead.Jobs {
		if member.NeedOf(&j.Job.Action) != (member.Need{Kind: job.KindExec}) {
			facts.Jobs = append(facts.Jobs, diagnosis.JobOf(j.Job, j.Stopped))
		}
	}
	return slices.DeleteFunc(diagnosis.Check(&facts), func(f kafka.Finding) bool { return f.Problem == "" }), nil
}

// kafkaBlockers returns the findings about Kafka, or none if this server does not ask Kafka.
func (s *Site) kafkaBlockers(ctx context.Context) []kafka.Finding {
	if s.o.Topics == nil {
		return nil
	}
	b := &s.blockers
	b.mu.Lock()
	defer b.mu.Unlock()
	if time.Since(b.at) < blockersFor {
		return b.findings
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), blockersWait) // other readers share the answer
	defer cancel()
	findings, err := kafka.NewAdmin(s.o.Topics.Client, s.o.Topics.Names).Blockers(ctx)
	if err != nil {
		s.log.Warn("asking Kafka for the overview failed", "error", err)
		findings = []kafka.Finding{{Check: "Kafka", Problem: "Kafka does not answer this server", Remedy: "belfry doctor"}}
	}
	b.at, b.findings = time.Now(), findings
	return findings
}
