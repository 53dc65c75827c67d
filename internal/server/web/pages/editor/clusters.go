package editor

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
)

// parseIn reads the text of the editor as if a file beside it declared the clusters.
//
// The text can declare further clusters, and a copy or an old version does so by itself. A job
// in one of them is refused: "belfry up" would start a worker for it on its own machine.
func parseIn(c forms.ClusterList, text string) (jobfile.Set, job.Problems) {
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
