package cli

import (
	"context"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka"
)

type applyCmd struct {
	backendFlags
	answer
	Files        []string `short:"f" name:"file" required:"" placeholder:"FILE|DIR" predictor:"file" help:"Job files, or folders of them."`
	Prune        bool     `help:"Delete jobs that earlier came from these files or folders, by their absolute paths, and are no longer in them."`
	DryRun       bool     `help:"Only show what would change."`
	Sign         string   `placeholder:"KEY" predictor:"file" help:"Sign the jobs with this private key, for workers that only run signed jobs."`
	SignFor      string   `default:"90d" placeholder:"TIME" help:"How long the signatures count, such as 12h or 90d."`
	CreateTopics bool     `negatable:"" default:"true" env:"BELFRY_CREATE_TOPICS" help:"Create missing topics."`
}

func (applyCmd) Help() string {
	return "Prints + for a new job, ~ for a changed one (with the changed fields), and - for a deleted one. " +
		"Unchanged jobs stay as they are. The command returns when Kafka has acknowledged the changes; they take effect at once.\n\n" +
		"Examples:\n\n    belfry apply -f jobs.yaml --dry-run\n    belfry apply -f jobs.d/ --prune\n    belfry apply -f jobs.d/ --sign deploy.key"
}

// Run applies job files.
func (c *applyCmd) Run(ctx context.Context, s *session) error {
	s.progress.Say("reading the job files")
	files, err := readFiles(ctx, s, c.Files)
	if err != nil {
		return err
	}
	set, err := parseSet(files)
	if err != nil {
		return err
	}
	if err := app.Locate(set.Jobs); err != nil {
		return err
	}
	if c.Sign != "" {
		if err := signAll(set.Jobs, c.Sign, c.SignFor, time.Now()); err != nil {
			return usageError(err)
		}
	}
	changes, err := c.apply(ctx, s, set)
	if err != nil {
		return placeProblems(err, files)
	}
	return c.report(s, changes, len(set.Jobs))
}

// apply makes the changes, or only computes them.
func (c *applyCmd) apply(ctx context.Context, s *session, set job.Set) ([]admin.Change, error) {
	prune, err := pruned(c.Prune, c.Files)
	if err != nil {
		return nil, err
	}
	k, err := c.openWith(ctx, s, func(ctx context.Context, s *session) (*connected, error) {
		return c.connectCreating(ctx, s, set.Clusters)
	})
	if err != nil {
		return nil, err
	}
	defer k.Close()
	s.progress.Say("applying " + counted(len(set.Jobs), "job"))
	changes, err := k.Apply(ctx, admin.JobSet{Jobs: set.Jobs, Prune: prune, Clusters: set.Clusters}, c.DryRun)
	if err != nil || c.DryRun {
		return changes, err
	}
	var removed []string
	for i := range changes {
		if changes[i].Kind == admin.Removed {
			removed = append(removed, changes[i].Name)
		}
	}
	noteRunning(ctx, s, k, removed...)
	return changes, nil
}

// pruned returns the absolute paths of the files and folders whose jobs may be removed.
func pruned(prune bool, files []string) ([]string, error) {
	if !prune {
		return nil, nil
	}
	paths := make([]string, 0, len(files))
	for _, file := range files {
		path, err := filepath.Abs(file)
		if err != nil {
			return nil, fmt.Errorf("locating %s: %w", file, err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// connectCreating connects to Kafka and, if allowed, creates missing topics of the
// clusters.
func (c *applyCmd) connectCreating(ctx context.Context, s *session, clusters []string) (*connected, error) {
	if !c.CreateTopics || c.DryRun {
		return c.connect(ctx, s)
	}
	k, err := c.dial(ctx, s)
	if err != nil {
		return nil, err
	}
	if _, err = k.admin.EnsureTopics(ctx, clusters, 0, kafka.EnsureOptions{Warn: s.warn}); err == nil {
		k.Shards, err = k.admin.Shards(ctx)
	}
	if err != nil {
		k.Close()
		return nil, err
	}
	return k, nil
}

func (c *applyCmd) report(s *session, changes []admin.Change, jobs int) error {
	if c.Output == "json" {
		if changes == nil {
			changes = []admin.Change{}
		}
		return s.asJSON(changes)
	}
	for _, change := range changes {
		switch change.Kind {
		case admin.Added:
			s.printf("+ %s\n", change.Name)
		case admin.Changed:
			s.printf("~ %s (%s)\n", change.Name, strings.Join(change.Fields, ", "))
		case admin.Removed:
			s.printf("- %s\n", change.Name)
		}
		if change.Warning != "" {
			s.note("warning: %s: %s", change.Name, change.Warning)
		}
	}
	c.warnUnsigned(s, changes)
	if c.DryRun {
		s.printf("%s to %s would be made (dry run)\n", counted(len(changes), "change"), counted(jobs, "job"))
		return nil
	}
	s.printf("%s made; %s of these files in force\n", counted(len(changes), "change"), counted(jobs, "job"))
	return nil
}

// warnUnsigned says which jobs lose their signature.
func (c *applyCmd) warnUnsigned(s *session, changes []admin.Change) {
	if c.Sign != "" {
		return
	}
	for _, change := range changes {
		if change.Kind == admin.Changed && slices.Contains(change.Fields, "signature") {
			s.note("the signature of %s was for the old definition: workers that only run signed jobs refuse it until you apply it with --sign", change.Name)
		}
	}
}
