package jobs

import (
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/alecthomas/kong"

	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// ApplyCmd is "belfry apply".
type ApplyCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	jobSetFlags
	Commit       string `placeholder:"ID" help:"Record this revision of the files in the audit log."`
	DryRun       bool   `help:"Only show what would change."`
	Sign         string `placeholder:"KEY" predictor:"file" help:"Sign the jobs with this private key, for workers that only run signed jobs."`
	SignFor      string `default:"90d" placeholder:"TIME" help:"With --sign, how long workers accept the jobs' signatures, such as 12h or 90d."`
	CreateTopics bool   `negatable:"" default:"true" env:"BELFRY_CREATE_TOPICS" help:"Create missing topics."`
}

func (ApplyCmd) Help() string {
	return "Prints + for a new job, ~ for a changed one (with the changed fields), and - for a deleted one. " +
		"Unchanged jobs stay as they are. The command returns when Kafka has acknowledged the changes; they take effect at once.\n\n" +
		"Examples:\n\n    belfry apply -f jobs.yaml --dry-run\n    belfry apply -f jobs.d/ --set shop --prune --commit 4f2a9c1\n    belfry apply -f jobs.d/ --sign deploy.key"
}

// Run applies job files.
func (c *ApplyCmd) Run(ctx context.Context, s *cmdutil.Session, parsed *kong.Context) error {
	if c.Sign == "" && slices.ContainsFunc(parsed.Path, func(p *kong.Path) bool { return p.Flag != nil && strings.HasPrefix(p.Flag.Name, "sign") }) {
		s.Note("warning: --sign is empty, so the jobs are not signed")
	}
	s.Progress.Say("reading the job files")
	set, files, err := c.read(ctx, s)
	if err != nil {
		return err
	}
	set.Commit = c.Commit
	var by *signer
	if c.Sign != "" {
		if by, err = newSigner(c.Sign, c.SignFor, time.Now()); err != nil {
			return cmdutil.UsageError(err)
		}
	}
	stop := c.adviseIfInterrupted(ctx, s)
	changes, err := c.apply(ctx, s, set, by)
	stop()
	if err != nil {
		return cmdutil.PlaceProblems(err, files)
	}
	if len(changes) > 0 {
		c.warnOfPaths(s)
	}
	return c.report(s, changes, len(set.Jobs))
}

// adviseIfInterrupted says what to do as soon as ctx ends, until stop is called. It cannot wait for the error:
// writes that have begun go on for a while, and a second Ctrl-C ends the process at once.
func (c *ApplyCmd) adviseIfInterrupted(ctx context.Context, s *cmdutil.Session) (stop func()) {
	if c.DryRun {
		return func() {}
	}
	advise := sync.OnceFunc(func() {
		s.Note("apply was interrupted. Unless it still lists its changes, some may be missing. Run the same command again")
	})
	cancel := context.AfterFunc(ctx, advise)
	return func() {
		cancel()
		if ctx.Err() != nil { // the command may have noticed it first
			advise()
		}
	}
}

// apply makes the changes, or only computes them. If by is nil, the jobs are not signed.
func (c *ApplyCmd) apply(ctx context.Context, s *cmdutil.Session, set edits.JobSet, by *signer) ([]edits.Change, error) {
	k, err := c.OpenWith(ctx, s, func(ctx context.Context, s *cmdutil.Session) (*cmdutil.Connected, error) {
		return c.connectCreating(ctx, s, set)
	})
	if err != nil {
		return nil, err
	}
	defer k.Close()
	if err := c.checkPrune(ctx, s, k.Reader, set); err != nil {
		return nil, err
	}
	if err := c.keepLegacyWindows(ctx, s, k.Reader); err != nil {
		return nil, err
	}
	if by != nil {
		if err := by.sign(set.Jobs); err != nil {
			return nil, cmdutil.UsageError(err)
		}
	}
	s.Progress.Say("applying " + cmdutil.Counted(len(set.Jobs), "job"))
	changes, err := k.Writer.Apply(ctx, set, c.DryRun)
	if err != nil || c.DryRun {
		return changes, err
	}
	var removed []string
	for i := range changes {
		if changes[i].Kind == edits.Removed {
			removed = append(removed, changes[i].Name)
		}
	}
	noteRunning(ctx, s, k.Reader, removed...)
	return changes, nil
}

// connectCreating connects to Kafka and, if allowed, creates missing topics of the
// clusters.
func (c *ApplyCmd) connectCreating(ctx context.Context, s *cmdutil.Session, set edits.JobSet) (*cmdutil.Connected, error) {
	if !c.CreateTopics || c.DryRun {
		return c.Connect(ctx, s)
	}
	k, err := c.Dial(ctx, s)
	if err != nil {
		return nil, err
	}
	used := slices.DeleteFunc(slices.Clone(set.Clusters), func(cluster string) bool {
		return !slices.ContainsFunc(set.Jobs, func(j job.Job) bool { return j.Cluster == cluster })
	})
	if err = k.Admin.EnsureUsedTopics(ctx, set.Clusters, used, topicadmin.EnsureOptions{Warn: s.Warn}); err == nil {
		k.Shards, err = k.Admin.Shards(ctx)
	}
	if err != nil {
		k.Close()
		return nil, err
	}
	return k, nil
}

func (c *ApplyCmd) report(s *cmdutil.Session, changes []edits.Change, jobs int) error {
	if c.Output == "json" {
		if changes == nil {
			changes = []edits.Change{}
		}
		return s.PrintJSON(changes)
	}
	for _, change := range changes {
		switch change.Kind {
		case edits.Added:
			s.Printf("+ %s\n", change.Name)
		case edits.Changed:
			s.Printf("~ %s (%s)\n", change.Name, strings.Join(change.Fields, ", "))
		case edits.Removed:
			s.Printf("- %s\n", change.Name)
		}
		if change.Replaces != nil {
			s.Note("warning: %s overwrites %s. If they are meant to be different jobs, rename one", change.Name, ownerWords(change.Replaces))
		}
		if change.Warning != "" {
			s.Note("warning: %s: %s", change.Name, change.Warning)
		}
	}
	c.warnUnsigned(s, changes)
	s.Note("installation: %s", c.Installation())
	if c.DryRun {
		s.Printf("%s to %s would be made (dry run)\n", cmdutil.Counted(len(changes), "change"), cmdutil.Counted(jobs, "job"))
		return nil
	}
	s.Printf("%s made: %s\n", cmdutil.Counted(len(changes), "change"), countChanges(changes, jobs))
	return nil
}

// countChanges returns a text such as "2 jobs created, 3 jobs unchanged". jobs is the number of jobs in the files.
func countChanges(changes []edits.Change, jobs int) string {
	count := map[edits.ChangeKind]int{}
	for i := range changes {
		count[changes[i].Kind]++
	}
	var parts []string
	add := func(n int, what string) {
		if n > 0 {
			parts = append(parts, cmdutil.Counted(n, "job")+" "+what)
		}
	}
	add(count[edits.Added], "created")
	add(count[edits.Changed], "updated")
	add(count[edits.Removed], "deleted")
	add(jobs-count[edits.Added]-count[edits.Changed], "unchanged")
	if len(parts) == 0 {
		return "the files contain no jobs"
	}
	return strings.Join(parts, ", ")
}

// warnUnsigned says which jobs lose their signature.
func (c *ApplyCmd) warnUnsigned(s *cmdutil.Session, changes []edits.Change) {
	if c.Sign != "" {
		return
	}
	for _, change := range changes {
		if change.Kind == edits.Changed && slices.Contains(change.Fields, "signature") {
			s.Note("the signature of %s was for the old definition. Workers that require signed jobs will refuse the job until you apply it with --sign", change.Name)
		}
	}
}
