package dead

import (
	"context"
	"fmt"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
)

// findDeletedJobs sets jobDeleted in the letters about runs whose job no longer exists, also if another has its name.
func findDeletedJobs(ctx context.Context, t *scan.Topics, refs []*letterRef) error {
	names := map[string]bool{}
	for _, l := range refs {
		if l.job != "" {
			names[l.job] = true
		}
	}
	if len(names) == 0 {
		return nil
	}
	defined, err := jobs.DefinitionsOf(ctx, t, slices.Collect(maps.Keys(names)))
	if err != nil {
		return err
	}
	var stored states.Set
	if len(defined) > 0 {
		stored, err = states.ReadNamed(ctx, t, maps.Keys(defined))
	}
	if err != nil {
		return fmt.Errorf("reading the jobs of the dead letters: %w", err)
	}
	for _, l := range refs {
		_, exists := defined[l.job]
		owned := exists && stored.Jobs[l.job].Created.Owns(l.fence, l.at)
		l.jobDeleted = l.job != "" && !owned
	}
	return nil
}

// CountOpen returns how many failed runs of each of the named jobs wait for a requeue or a discard. It leaves out those
// of deleted jobs of the same names.
func CountOpen(ctx context.Context, t *scan.Topics, names []string) (map[string]int, error) {
	f := Filter{OnlyRuns: true}
	if len(names) == 1 {
		f.Job = names[0]
	}
	refs, err := findLetters(ctx, t, &f)
	if err != nil {
		return nil, err
	}
	counts := map[string]int{}
	for _, name := range names {
		counts[name] = 0
	}
	refs = slices.DeleteFunc(refs, func(l *letterRef) bool { _, wanted := counts[l.job]; return !wanted })
	if err := findDeletedJobs(ctx, t, refs); err != nil {
		return nil, err
	}
	refs = slices.DeleteFunc(refs, (*letterRef).ofDeletedJob)
	if err := mark(ctx, t, refs); err != nil {
		return nil, err
	}
	for _, l := range refs {
		if !l.closed() {
			counts[l.job]++
		}
	}
	return counts, nil
}

// readMoves prepares a requeue with --to. It returns the letters about runs of deleted jobs, by their IDs, with the marks
// that they have in the job to. These say how many requeues that job has skipped, which decides the ID of the next.
func readMoves(ctx context.Context, t *scan.Topics, letters []Letter, to string) (map[string]*letterRef, error) {
	refs := make([]*letterRef, len(letters))
	for i := range letters {
		refs[i] = refOf(&letters[i])
	}
	if err := findDeletedJobs(ctx, t, refs); err != nil {
		return nil, err
	}
	moves := map[string]*letterRef{}
	for _, l := range refs {
		if l.jobDeleted {
			l.job, l.jobDeleted = to, false
			moves[l.id] = l
		}
	}
	return moves, mark(ctx, t, slices.Collect(maps.Values(moves)))
}
