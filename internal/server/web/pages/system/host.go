package system

import (
	"context"
	"fmt"
	"net/http"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// A host's page shows at most so many jobs and runs.
const hostPageJobs, hostPageRuns = 500, 20

// removalTakes is how long after its removal a host may still have sent a heartbeat.
const removalTakes = 30 * time.Second

// hostBody is a host with its jobs and its latest runs.
type hostBody struct {
	Name, Cluster      string
	Mark               view.Mark
	Heartbeat, Removed view.Moment
	Drained            []forms.Advice
	Actions            []forms.Button
	Jobs               []hostJobLine
	MoreJobs           int
	Cut                bool // not all jobs were examined
	Runs               []summary.Run
}

// hostJobLine is what a line of the host's crontab would say.
type hostJobLine struct {
	summary.Job
	User, Command string
	Failing       bool // on this host
	OnlyHere      bool // no other live worker can run the job
	Each          bool
}

// Host shows a worker with its jobs and latest runs.
func (s Pages) Host(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	b := hostBody{Name: r.PathValue("name"), Mark: view.Mark{Tone: view.Bad, Word: "down"}}
	all, err := s.Reader.Members(ctx, members.Filter{All: true})
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the members: %w", err)
	}
	bound, err := s.History.JobsOfHost(ctx, b.Name, rd.Clock.Now)
	if err != nil {
		return site.Frame{}, fmt.Errorf("reading the jobs of the host: %w", err)
	}
	worker := members.FindWorker(b.Name, all.Members)
	removals, err := s.removals(ctx)
	if err != nil {
		return site.Frame{}, err
	}
	removedAt, removed := removals[b.Name]
	if worker != nil && worker.HeardAt().After(removedAt.Add(removalTakes)) {
		removed = false // it connects without a join file
	}
	if worker == nil && len(bound) == 0 && !removed {
		return site.Frame{}, site.NotFound(fmt.Sprintf("There is no host %q.", b.Name))
	}
	for i := range bound[:min(len(bound), hostPageJobs)] {
		b.addJob(&bound[i].JobRow, bound[i].FailsHere, all.Members, rd.Clock)
	}
	b.MoreJobs = len(bound) - len(b.Jobs)
	if worker != nil {
		b.Cluster, b.Mark, b.Heartbeat = worker.Cluster, view.WorkerMark(worker), rd.Clock.Moment(worker.HeardAt())
	}
	if removed {
		b.Mark, b.Removed = view.Mark{Tone: view.Neutral, Word: "removed"}, rd.Clock.Moment(removedAt)
	} else if worker != nil {
		if err := s.addUnboundJobs(ctx, rd, &b, bound, all.Members); err != nil {
			return site.Frame{}, err
		}
	}
	drain := member.FindDrain(all.Drained, b.Name)
	if drain != nil {
		b.Drained = forms.DrainNotes(s.Env, []member.Drain{*drain}, rd, r.URL.EscapedPath())
	} else if worker != nil && !removed && rd.OperatesWorkers(worker.Cluster) {
		b.Actions = forms.ActionButton(s.Env, rd, "Drain…", "drain", "worker", b.Name, r.URL.EscapedPath())
	}
	page, err := s.SearchRuns(ctx, history.RunSearch{Worker: b.Name, Limit: hostPageRuns})
	b.Runs = summary.Runs(s.Env, page.Runs, rd)
	return site.Frame{Page: "host", Title: b.Name, Nav: "/members", Live: "all=1&members=" + s.MembersDigest(ctx), Poll: 10, Body: b}, err
}

func (b *hostBody) addJob(j *history.JobRow, failing bool, all []member.Listed, c view.Clock) {
	def := &j.Job.Job
	b.Jobs = append(b.Jobs, hostJobLine{
		Job: summary.JobOf(j, c), User: def.User, Command: def.Summary(), Failing: failing,
		OnlyHere: members.OnlyOn(b.Name, def, all), Each: def.Each != "",
	})
}

// addUnboundJobs adds the other jobs that the host can run. Those that only it can run come first, so
// that the limit of the page does not hide them.
func (s Pages) addUnboundJobs(ctx context.Context, rd site.Reader, b *hostBody, bound []history.HostJob, all []member.Listed) error {
	ahead, err := s.Forecasts.Current(ctx)
	if err != nil {
		return err
	}
	b.Cut = ahead.Cut
	isBound := map[string]bool{}
	for i := range bound {
		isBound[bound[i].Job.Job.Name] = true
	}
	worker := members.FindWorker(b.Name, all)
	var onlyHere, shared []string
	for _, j := range ahead.Jobs {
		switch {
		case isBound[j.Job.Name] || !members.CanRun(&worker.Heartbeat, j.Job):
		case members.OnlyOn(b.Name, j.Job, all):
			onlyHere = append(onlyHere, j.Job.Name)
		default:
			shared = append(shared, j.Job.Name)
		}
	}
	for _, names := range [][]string{onlyHere, shared} {
		shown := names[:min(len(names), hostPageJobs-len(b.Jobs))]
		b.MoreJobs += len(names) - len(shown)
		if len(shown) == 0 {
			continue
		}
		page, err := s.SearchJobs(ctx, rd, history.JobSearch{Names: shown, Limit: len(shown)})
		if err != nil {
			return err
		}
		for i := range page.Jobs {
			b.addJob(&page.Jobs[i], page.Jobs[i].FailuresInRow > 0, all, rd.Clock)
		}
	}
	return nil
}
