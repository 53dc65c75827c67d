package edits

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// A hold by label only reaches the jobs that exist then. One that the deployment adds or renames would
// run at once, and is the most likely to need the migration that has not run yet.

// addedBesideHeld returns a warning for each added job that resembles jobs with a hold, by name. A deployment's hold only
// reaches the jobs that existed then, so a new or renamed job could start in the middle of it.
func (ed *Editor) addedBesideHeld(ctx context.Context, have map[string]topic.Job, changes []Change) map[string]string {
	var added []*job.Job
	labels, removed := map[[2]string]bool{}, map[string]bool{}
	for i := range changes {
		c := &changes[i]
		if c.Kind == Removed {
			removed[c.Name] = true
		}
		if c.Kind != Added {
			continue
		}
		added = append(added, &c.Job)
		for key, value := range c.Job.Labels {
			labels[[2]string{key, value}] = true
		}
	}
	neighbours := map[string]map[string]string{}
	for name := range have {
		j := have[name].Job
		related := removed[name]
		for key, value := range j.Labels {
			related = related || labels[[2]string{key, value}]
		}
		if related && ed.author.Who.Scope.Covers(j.Cluster, j.Labels) {
			neighbours[name] = j.Labels
		}
	}
	if len(added) == 0 || len(neighbours) == 0 {
		return nil
	}
	stored, _ := scan.AdvisoryScan(ctx, ed.author.Topics, states.ReadNamed, maps.Keys(neighbours)) // an error only costs the warnings
	holds, total := map[string]*heldGroup{}, map[[2]string]int{}
	for name, own := range neighbours {
		countLabels(total, own)
		for _, hold := range new(stored.Jobs[name]).HoldNames() {
			if holds[hold] == nil {
				holds[hold] = &heldGroup{labels: map[[2]string]int{}}
			}
			holds[hold].add(own, removed[name])
		}
	}
	warnings, names := map[string]string{}, slices.Sorted(maps.Keys(holds))
	for _, j := range added {
		if i := slices.IndexFunc(names, func(hold string) bool { return holds[hold].meantFor(j, total) }); i >= 0 {
			warnings[j.Name] = fmt.Sprintf(`%s %s, and can start at once. Apply it after the hold, or run "belfry pause %s --hold %[2]s"`, AddsUnheld, names[i], j.Name)
		}
	}
	return warnings
}

// heldGroup describes the jobs that have a hold of one name.
type heldGroup struct {
	jobs int
	// labels counts their labels, by key and value.
	labels map[[2]string]int
	// losesUnlabelled says that one without labels is being removed, perhaps to be renamed.
	losesUnlabelled bool
}

// add counts one job that has the hold, with its labels. removed says that the changes delete it.
func (g *heldGroup) add(labels map[string]string, removed bool) {
	g.jobs++
	countLabels(g.labels, labels)
	if removed && len(labels) == 0 {
		g.losesUnlabelled = true
	}
}

// countLabels adds one to the count of each of a job's labels, by key and value.
func countLabels(counts map[[2]string]int, labels map[string]string) {
	for key, value := range labels {
		counts[[2]string{key, value}]++
	}
}

// meantFor guesses from the labels whether the hold would have included j, if that had existed. total counts the labels of
// held and other jobs. A label such as env=prod, which the jobs of other teams have too, is not enough if j has another
// team.
func (g *heldGroup) meantFor(j *job.Job, total map[[2]string]int) bool {
	shares, differs := false, false
	for label, held := range g.labels {
		value, has := j.Labels[label[0]]
		same := has && value == label[1]
		if same && held == total[label] {
			return true
		}
		shares = shares || same
		contradicts := held == g.jobs && has && !same
		differs = differs || contradicts
	}
	renamed := g.losesUnlabelled && len(j.Labels) == 0
	fits := shares && !differs
	return renamed || fits
}
