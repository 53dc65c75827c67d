package jobs

import (
	"context"
	"fmt"
	"path"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/lint"
)

// ValidateCmd is "belfry validate".
type ValidateCmd struct {
	Output   string           `short:"o" enum:"table,wide,json,sarif" default:"table" env:"BELFRY_OUTPUT" help:"Output format: ${enum}."`
	Strict   bool             `help:"Treat lints as errors, except for the advisory ones that docs/reference/lints.md lists."`
	FailOn   []lint.Code      `placeholder:"CODE" help:"Treat these lints as errors, such as BF026,BF028."`
	At       cmdutil.TimeFlag `placeholder:"TIME" help:"Check as of this local time instead of now, such as 2026-03-29."`
	External []string         `placeholder:"NAME" help:"Jobs defined elsewhere that these files may depend on. * matches any text."`
	Files    []string         `arg:"" name:"file" predictor:"file" help:"Job files or folders of job files. They are checked together."`
	cmdutil.RecursiveFlag
}

func (ValidateCmd) Help() string {
	return "Reports every error in every file with its line and column. " +
		"Lints warn about likely mistakes in valid jobs: pitfalls of cron syntax, daylight saving time changes, " +
		"and limits that contradict each other. docs/reference/lints.md explains each lint by its code. " +
		"A job can silence one with lint_ignore and a reason. The exit code is 2 if there is an error, or a lint that --strict or --fail-on covers.\n\n" +
		"The command works without Kafka. If a job depends on one that is not in these files, name that one with --external.\n\nExamples:\n\n    belfry validate jobs.yaml\n    belfry validate jobs.d/ --strict -o json\n" +
		"    belfry validate jobs.d/ --external 'etl/*'\n    belfry validate jobs.yaml -o sarif > belfry.sarif"
}

// Run validates job files.
func (c *ValidateCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	found, err := readFiles(ctx, s, c.Depth(), c.Files)
	files := found.Read
	if err != nil {
		return err
	}
	at, err := c.At.OrNow(time.Local)
	if err != nil {
		return err
	}
	var set jobfile.Set
	var answers []cmdutil.FindingAnswer
	err = unlessInterrupted(ctx, func() error {
		var problems job.Problems
		set, problems = jobfile.ParseAll(files)
		problems = append(problems, c.checkNeeds(&set, problems)...)
		answers = cmdutil.AnswersOf(problems, lint.Check(set, at))
		return nil
	})
	if err != nil {
		return err
	}
	if err := c.show(s, answers); err != nil {
		return err
	}
	s.NoteAll(set.ZoneNotes(time.Now()))
	s.NoteOutdatedZones(set.Jobs, at)
	errs, lints, fails := 0, 0, false
	for _, a := range answers {
		if a.Severity == lint.Error {
			errs++
		} else {
			lints++
			fails = fails || c.failsOn(a.Code)
		}
	}
	if errs > 0 || fails {
		return cmdutil.UsageError(fmt.Errorf("%s, %s in the job files", cmdutil.Counted(errs, "error"), cmdutil.Counted(lints, "lint warning")))
	}
	if c.Output == "table" || c.Output == "wide" {
		s.Printf("%s in %s: valid%s\n", cmdutil.Counted(len(set.Jobs), "job"), cmdutil.Counted(jobFiles(files), "file"), lintsSaid(lints))
	}
	return nil
}

func (c *ValidateCmd) failsOn(code lint.Code) bool {
	return c.Strict && code.FailsStrict() || slices.Contains(c.FailOn, code)
}

// Validate is called by kong.
func (c *ValidateCmd) Validate() error {
	for _, code := range c.FailOn {
		if _, known := lint.Describe(code); !known {
			return fmt.Errorf("--fail-on: there is no lint %q; docs/reference/lints.md has the codes, such as BF026", code)
		}
	}
	for _, pattern := range c.External {
		if _, err := path.Match(pattern, ""); err != nil {
			return fmt.Errorf("--external: %q is neither a name nor a pattern such as etl/*", pattern)
		}
	}
	return nil
}

// checkNeeds returns the problems between the jobs of a set, which was read with the problems found.
func (c *ValidateCmd) checkNeeds(set *jobfile.Set, found job.Problems) job.Problems {
	// A file that could not be read may have any job.
	unread := slices.ContainsFunc(found, func(p job.Problem) bool { return p.Field == "" })
	problems := set.CheckNeeds(func(name string) bool {
		return unread || slices.ContainsFunc(c.External, func(pattern string) bool { return jobs.MatchName(pattern, name) })
	})
	for i := range problems {
		if problems[i].Hint == "" { // an unknown job that resembles no other
			problems[i].Hint = "if it is defined elsewhere, name it with --external"
		}
	}
	return problems
}

func lintsSaid(lints int) string {
	if lints == 0 {
		return ""
	}
	return "; " + cmdutil.Counted(lints, "lint warning")
}

// jobFiles returns the number of files that contain jobs.
func jobFiles(files []jobfile.File) int {
	n := 0
	for _, f := range files {
		if !f.Beside {
			n++
		}
	}
	return n
}

func (c *ValidateCmd) show(s *cmdutil.Session, answers []cmdutil.FindingAnswer) error {
	switch c.Output {
	case "json":
		return s.PrintJSON(answers)
	case "sarif":
		return s.PrintJSON(sarifOf(answers))
	}
	for _, a := range answers {
		s.Printf("%s\n", a)
	}
	return nil
}

// readFiles reads files and folders, and names the entries that it skips.
func readFiles(ctx context.Context, s *cmdutil.Session, depth jobsource.Depth, paths []string) (jobsource.Files, error) {
	files, err := jobsource.ReadFiles(ctx, depth, slices.DeleteFunc(slices.Clone(paths), isStdin)...)
	if err == nil && slices.ContainsFunc(paths, isStdin) {
		var piped []jobfile.File
		piped, err = readStdin(ctx)
		files.Read = append(files.Read, piped...)
	}
	for _, e := range files.Skipped {
		s.Note("skipped %s: %s", e.Name, e.Why)
	}
	if files.MoreSkipped > 0 {
		s.Note("skipped %d more that are not job files", files.MoreSkipped)
	}
	if err != nil && ctx.Err() == nil {
		err = cmdutil.UsageError(err)
	}
	return files, err
}

// ReadSet reads files and folders into one set of jobs.
func ReadSet(ctx context.Context, s *cmdutil.Session, depth jobsource.Depth, paths []string) (jobfile.Set, error) {
	files, err := readFiles(ctx, s, depth, paths)
	if err != nil {
		return jobfile.Set{}, err
	}
	return parseSet(ctx, files.Read)
}

// parseSet reads job files into one set of jobs.
func parseSet(ctx context.Context, files []jobfile.File) (jobfile.Set, error) {
	var set jobfile.Set
	err := unlessInterrupted(ctx, func() (err error) {
		set, err = jobfile.Parse(files)
		return err
	})
	if problems, ok := cmdutil.AsProblems(err); ok {
		return jobfile.Set{}, &cmdutil.ProblemsError{Problems: problems}
	}
	if err != nil {
		return jobfile.Set{}, err
	}
	return set, nil
}

// unlessInterrupted runs a computation that takes no context, and returns at once if ctx ends. Large job files
// take seconds to check. The computation then goes on until the process exits, so its results must not be read.
func unlessInterrupted(ctx context.Context, compute func() error) error {
	done := make(chan error, 1)
	go func() { done <- compute() }()
	select {
	case err := <-done:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
