package web

import (
	"cmp"
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// clusterList has the clusters that have a job or a worker. A job that names no cluster gets the first.
// The list is empty in a new installation, where the editor accepts what a job file would.
type clusterList []string

// clustersInUse returns the clusters for the editor of a job, or of a new one if have is nil. The job's
// own cluster comes first, then those in the reader's scope, each by their number of jobs.
func (s *Site) clustersInUse(ctx context.Context, rd reader, have *history.JobRow) (clusterList, error) {
	ahead, err := s.forecast(ctx)
	if err != nil {
		return nil, err
	}
	roster, err := s.o.Reader.Members(ctx, admin.MemberFilter{})
	if err != nil {
		return nil, fmt.Errorf("reading the workers: %w", err)
	}
	jobs := map[string]int{}
	for _, name := range roster.HostClusters {
		jobs[name] = 0
	}
	for i := range roster.Members {
		if m := &roster.Members[i]; m.Role == member.RoleWorker {
			jobs[m.Cluster] = 0
		}
	}
	for _, j := range ahead.Jobs {
		jobs[j.Job.Cluster]++
	}
	if have != nil {
		jobs[have.Job.Job.Cluster] = len(ahead.Jobs) + 1
	}
	for name := range jobs {
		if !rd.coversCluster(name) {
			jobs[name] = -1
		}
		if job.CheckCluster(name) != nil {
			delete(jobs, name) // a worker can send any name
		}
	}
	return slices.SortedFunc(maps.Keys(jobs), func(a, b string) int { return cmp.Or(jobs[b]-jobs[a], cmp.Compare(a, b)) }), nil
}

// offered returns the clusters that the reader may use, by name.
func (c clusterList) offered(rd reader) []string {
	names := slices.Sorted(slices.Values(c))
	return slices.DeleteFunc(names, func(name string) bool { return !rd.coversCluster(name) })
}

// parse reads the text of the editor as if a file beside it declared the clusters.
//
// The text can declare further clusters, and a copy or an old version does so by itself. A job
// in one of them is refused: "belfry up" would start a worker for it on its own machine.
func (c clusterList) parse(text string) (jobfile.Set, job.Problems) {
	edited := jobfile.File{Name: fileName, Data: []byte(text), Exact: true}
	if len(c) == 0 {
		return jobfile.ParseAll([]jobfile.File{edited})
	}
	quoted := make([]string, len(c))
	for i, name := range c {
		quoted[i] = strconv.Quote(name)
	}
	declared := jobfile.File{Name: "clusters.yaml", Data: []byte("clusters: [" + strings.Join(quoted, ", ") + "]\njobs: []\n")}
	set, problems := jobfile.ParseAll([]jobfile.File{declared, edited})
	for i := range set.Jobs {
		if j := &set.Jobs[i]; !slices.Contains(c, j.Cluster) {
			at := set.Position(j, "cluster", 0, 0)
			problems = append(problems, job.Problem{
				File: fileName, Line: at.Line, Column: at.Column, EndColumn: at.EndColumn,
				Field: "cluster", Message: fmt.Sprintf("cluster %q has no workers and no jobs", j.Cluster),
			})
		}
	}
	for i := range problems {
		if problems[i].Field == "cluster" {
			problems[i].Hint = "Use one of " + strings.Join(slices.Sorted(slices.Values(c)), ", ") + ". For a new cluster, start a worker in it first."
		}
	}
	return set, problems
}
