package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/app/jobsource"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// jobSetFlags say which jobs apply and plan are about.
type jobSetFlags struct {
	Files []string `short:"f" name:"file" required:"" placeholder:"FILE|DIR" predictor:"file" help:"Job files, or folders of them; - reads YAML or JSON from the standard input."`
	Set   *string  `placeholder:"NAME" help:"A name for this set of jobs, such as your project's. --prune then finds the earlier jobs by that name instead of their file paths. Use it in CI."`
	Prune bool     `help:"Delete jobs that are no longer in the files. It covers the jobs that were applied from the same paths, or with the same --set."`
	cmdutil.RecursiveFlag

	// skipped are the entries of the folders that read has left out.
	skipped []jobsource.Skipped
	// parsed shares its jobs with the set that read has returned.
	parsed jobfile.Set
	// warnings counts the warnings about the files and flags that were printed.
	warnings int
}

// read returns the jobs with their sources, and the files that they are from.
func (f *jobSetFlags) read(ctx context.Context, s *cmdutil.Session) (edits.JobSet, []jobfile.File, error) {
	owned, err := f.owned()
	if err != nil {
		return edits.JobSet{}, nil, cmdutil.UsageError(err)
	}
	found, err := readFiles(ctx, s, f.Depth(), f.Files)
	if err != nil {
		return edits.JobSet{}, nil, err
	}
	f.skipped = found.Skipped
	parsed, err := parseSet(ctx, found.Read)
	f.parsed = parsed
	f.noteEmptyLimits(s, &parsed)
	s.NoteAll(parsed.ZoneNotes(time.Now())) // not among the warnings, so that --strict does not depend on the machine
	set := edits.JobSet{Jobs: parsed.Jobs, Clusters: parsed.Clusters}
	// A set includes its subfolders, however it is read. But checkPrune can only protect the skipped ones that are listed.
	wholeSet := f.Set != nil && found.MoreSkipped == 0
	switch {
	case f.Prune && wholeSet:
		set.Prune = jobsource.Recursive.Owned(owned)
	case f.Prune:
		set.Prune = f.Depth().Owned(owned)
	}
	if err == nil {
		err = jobsource.MapSources(set.Jobs, f.sourceOf)
	}
	return set, found.Read, err
}

// sourceOf returns the source that is stored for the jobs of a file.
func (f *jobSetFlags) sourceOf(file string) (string, error) {
	switch {
	case f.Set != nil:
		folder, err := job.SetFolder(*f.Set)
		return folder + "/" + jobsource.NameWithin(f.Files, file), err
	case file == stdinName:
		return "", nil
	}
	return filepath.Abs(file)
}

// keepLegacyWindows applies edits.KeepLegacyWindows to the jobs that read has returned.
func (f *jobSetFlags) keepLegacyWindows(ctx context.Context, s *cmdutil.Session, from admin.Inspector) error {
	kept, err := edits.KeepLegacyWindows(&f.parsed, func() (map[string]topic.Job, error) { return from.Definitions(ctx) })
	if len(kept) == 0 {
		return err
	}
	jobs := kept[0]
	if len(kept) > 1 {
		jobs += " and " + cmdutil.Counted(len(kept)-1, "other job")
	}
	s.Note("the stored catch_up.window of %s stays 1h, which is longer than start_deadline. Set catch_up explicitly to choose the window", jobs)
	return nil
}

// owned returns the set, or else the absolute paths, whose jobs a prune may remove.
func (f *jobSetFlags) owned() (paths []string, err error) {
	if f.Set != nil {
		folder, err := job.SetFolder(*f.Set)
		if err != nil {
			return nil, fmt.Errorf("--set: %w", err)
		}
		return []string{folder}, nil
	}
	if f.Prune && slices.ContainsFunc(f.Files, isStdin) {
		return nil, errors.New("--prune needs --set NAME if the jobs come from the standard input. Choose a name for this set of jobs, and use it with every apply")
	}
	for _, file := range f.Files {
		path, err := filepath.Abs(file)
		if err != nil {
			return nil, fmt.Errorf("locating %s: %w", file, err)
		}
		paths = append(paths, path)
	}
	return paths, nil
}

// checkPrune refuses to prune the jobs of a file that is still there but was skipped, as for a misspelt "jobs".
func (f *jobSetFlags) checkPrune(ctx context.Context, s *cmdutil.Session, from admin.Inspector, set edits.JobSet) error {
	if !f.Prune || len(f.skipped) == 0 {
		return nil
	}
	paths, err := f.owned()
	if err != nil {
		return err
	}
	statuses, _, err := cmdutil.ListForChange(ctx, s, from, jobs.Filter{})
	if err != nil {
		return err
	}
	for _, e := range f.skipped {
		entry, err := f.sourceOf(e.Name)
		if err != nil {
			return err
		}
		for i := range statuses {
			j := &statuses[i].Job.Job
			atRisk := jobsource.IsSkipped(*j, entry, paths) && edits.FromPaths(set.Prune...)(*j)
			switch {
			case !atRisk, slices.ContainsFunc(set.Jobs, func(kept job.Job) bool { return kept.Name == j.Name }):
			case j.Source == entry:
				return cmdutil.UsageError(fmt.Errorf("nothing was done, because --prune would delete the job %q. Its file %s is skipped: %s. Correct or remove that file", j.Name, e.Name, e.Why))
			default:
				return cmdutil.UsageError(fmt.Errorf("nothing was done, because --prune would delete the job %q. Its folder %s is skipped: %s", j.Name, e.Name, e.Why))
			}
		}
	}
	return nil
}

// warnOfPaths says so if the paths decide what is pruned.
func (f *jobSetFlags) warnOfPaths(s *cmdutil.Session) {
	if f.Prune && f.Set == nil {
		f.warnings++
		s.Note("warning: --prune finds earlier jobs by the absolute path of their files. It misses them if that path changes, and can delete those of another project with the same path. In CI, identify your jobs by a name instead, as in --set my-project")
	}
}

// ownerWords says whose job a change replaces.
func ownerWords(o *edits.Owner) string {
	words := "the job with the same name from " + o.Source
	if set := job.SetOf(o.Source); set != "" {
		_, file, _ := strings.Cut(o.Source, "/")
		words = fmt.Sprintf("the job with the same name from %s in the job set %q", file, set)
	} else if o.Source == "" {
		words = "a job with the same name that was not created from a file"
	}
	if o.AppliedBy != "" {
		words += fmt.Sprintf(" (last changed by %q)", o.AppliedBy)
	}
	return words
}

// stdinName is the name of the job file on the standard input.
const stdinName = "(stdin).yaml"

func isStdin(path string) bool { return path == "-" || path == "/dev/stdin" }

// readStdin returns the job file on the standard input, and the files that it refers to.
func readStdin(ctx context.Context) ([]jobfile.File, error) {
	var data []byte
	read := make(chan error, 1)
	go func() { // no signal ends the read
		var err error
		data, err = textfile.Read(os.Stdin, "the standard input", jobfile.MaxFile)
		read <- err
	}()
	select {
	case <-ctx.Done():
		return nil, ctx.Err()
	case err := <-read:
		if err != nil {
			return nil, err
		}
	}
	if len(bytes.TrimSpace(data)) == 0 {
		return nil, errors.New(`the standard input is empty; check the command that is piped into belfry. If you mean no jobs, send "jobs: []"`)
	}
	files := []jobfile.File{{Name: stdinName, Data: data}}
	return append(files, jobsource.ReadBeside(ctx, files, jobfile.MaxBytes-int64(len(data)))...), nil
}

// noteEmptyLimits names the first field that lets a job run more widely than it seems to say.
func (f *jobSetFlags) noteEmptyLimits(s *cmdutil.Session, set *jobfile.Set) {
	for i := range set.Jobs {
		for _, d := range set.Doubts(&set.Jobs[i]) {
			if d.Cause == jobfile.EmptyLimit {
				f.warnings++
				s.Note(`warning: the field %q of job %q is empty or zero, so it does not restrict the job; "belfry validate" lists all such fields`, d.Field, set.Jobs[i].Name)
				return
			}
		}
	}
}
