package api

import (
	"context"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/routes"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history"
)

type nothing struct{}

type membersInput struct {
	All bool `query:"all" doc:"Include schedulers and workers that are gone."`
}

type membersOutput struct{ Body member.Roster }

type shardsOutput struct {
	Body struct {
		Shards []shardBody `json:"shards"`
	}
}

type shardBody struct {
	Shard int32  `json:"shard"`
	Owner string `json:"owner,omitempty" doc:"The live scheduler that owns the shard. If missing, its jobs wait."`
}

type topicsOutput struct {
	Body struct {
		Topics []topics.Topic `json:"topics"`
	}
}

type progressOutput struct{ Body progressBody }

type progressBody struct {
	Version   string        `json:"version" doc:"Version of the server."`
	Ready     bool          `json:"ready" doc:"The run history contains everything that was in Kafka when the server started."`
	Done      int64         `json:"done" doc:"Number of records read, out of total."`
	Total     int64         `json:"total"`
	Behind    int64         `json:"behind" doc:"Number of offsets that the run history has not read yet."`
	BehindFor time.Duration `json:"behind_for_ms" doc:"Age of the first of these offsets."`
	Trouble   string        `json:"trouble,omitempty" doc:"Why the run history cannot continue, if there is a problem."`
}

type unreadableOutput struct{ Body history.UnreadablePage }

type meOutput struct{ Body access.Principal }

func (s *server) system() {
	const tag = "System"
	register(s, operation{
		id: "list-members", route: routes.ListMembers, tag: tag, role: access.Viewer,
		summary: "List schedulers and workers",
	}, s.members)
	s.workers()
	s.clock()
	register(s, operation{
		id: "list-shards", route: routes.ListShards, tag: tag, role: access.Viewer, noHistory: true,
		summary: "List the groups of jobs (shards), and the scheduler that is responsible for each",
	}, s.shards)
	register(s, operation{
		id: "list-topics", route: routes.ListTopics, tag: tag, role: access.Viewer, noHistory: true,
		summary: "List Belfry's topics in Kafka",
	}, s.topics)
	register(s, operation{
		id: "get-progress", route: routes.GetProgress, tag: tag, role: access.Viewer, noHistory: true,
		summary: "Get how much of the run history has been loaded from Kafka",
	}, func(context.Context, access.Principal, *nothing) (*progressOutput, error) {
		p := s.Ingester.Progress()
		return &progressOutput{progressBody{
			Version: s.Version, Ready: p.Ready, Done: p.Done, Total: p.Total, Behind: p.Behind, BehindFor: p.BehindFor, Trouble: p.LastError,
		}}, nil
	})
	register(s, operation{
		id: "list-unreadable", route: routes.ListUnreadable, tag: tag, role: access.Viewer,
		summary: "List Kafka records that Belfry could not read",
	}, func(ctx context.Context, who access.Principal, _ *nothing) (*unreadableOutput, error) {
		all, err := s.History.Unreadable(ctx)
		if !who.Scope.Whole() { // errors can quote records of any job
			all.Latest = []history.Unreadable{}
		}
		return &unreadableOutput{all}, err
	})
	register(s, operation{
		id: "get-me", route: routes.GetMe, tag: "Access", role: access.Viewer, noHistory: true,
		summary: "Get the current principal and its rights",
	}, func(_ context.Context, who access.Principal, _ *nothing) (*meOutput, error) {
		return &meOutput{who}, nil
	})
}

func (s *server) members(ctx context.Context, _ access.Principal, in *membersInput) (*membersOutput, error) {
	all, err := s.Reader.Members(ctx, members.Filter{All: in.All, Runs: true})
	return &membersOutput{all}, err
}

func (s *server) shards(ctx context.Context, _ access.Principal, _ *nothing) (*shardsOutput, error) {
	all, err := s.Reader.Members(ctx, members.Filter{})
	if err != nil {
		return nil, err
	}
	owners := map[int32]string{}
	for i := range all.Members {
		m := &all.Members[i]
		if m.Role != member.RoleScheduler {
			continue
		}
		for _, shard := range m.Shards {
			owners[shard] = m.ID
		}
	}
	out := &shardsOutput{}
	for shard := range s.Shards {
		out.Body.Shards = append(out.Body.Shards, shardBody{shard, owners[shard]})
	}
	return out, nil
}

func (s *server) topics(ctx context.Context, _ access.Principal, _ *nothing) (*topicsOutput, error) {
	all, err := s.Kafka.ListTopics(ctx)
	out := &topicsOutput{}
	out.Body.Topics = all
	return out, err
}
