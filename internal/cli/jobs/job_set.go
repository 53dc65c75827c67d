package jobs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// jobSetFlags say which jobs apply and plan are about.
type jobSetFlags struct {
	Files []string `short:"f" name:"file" required:"" placeholder:"FILE|DIR" predictor:"file" help:"Job files, or folders of them; - reads YAML or JSON from the standard input."`
	Set   *string  `placeholder:"NAME" help:"Group these jobs under this name. --prune then deletes the jobs that are missing from the group, wherever the files are. Use it in CI."`
	Prune bool     `help:"Delete jobs of the set that are no longer in the files. Without --set, jobs are matched by the absolute paths of the files and folders."`

	// skipped are the entries of the folders that read has left out.
	skipped []app.Skipped
	// parsed shares its jobs with the set that read has returned.
	parsed jobfile.Set
}

// read returns the jobs with their sources, and the files that they are from.
func (f *jobSetFlags) read(ctx context.Context, s *cmdutil.Session) (admin.JobSet, []jobfile.File, error) {
	owned, err := f.owned()
	if err != nil {
		return admin.JobSet{}, nil, cmdutil.UsageError(err)
	}
	found, err := readFiles(ctx, s, f.Files)
	if err != nil {
		return admin.JobSet{}, nil, err
	}
	f.skipped = found.Skipped
	parsed, err := parseSet(found.Read)
	f.parsed = parsed
	noteEmptyLimits(s, &parsed)
	set := admin.JobSet{Jobs: parsed.Jobs, Clusters: parsed.Clusters}
	if f.Prune {
		set.Prune = owned
	}
	for i := 0; i < len(set.Jobs) && err == nil; i++ {
		switch j := &set.Jobs[i]; {
		case f.Set != nil:
			j.Source = owned[0] + "/" + filepath.Base(j.Source)
		case j.Source == stdinName:
			j.Source = ""
		default:
			err = app.Locate(set.Jobs[i : i+1])
		}
	}
	return set, found.Read, err
}

// keepLegacyWindows applies admin.KeepLegacyWindows to the jobs that read has returned.
func (f *jobSetFlags) keepLegacyWindows(ctx context.Context, s *cmdutil.Session, from admin.Inspector) error {
	kept, err := admin.KeepLegacyWindows(&f.parsed, func() (map[string]topic.Job, error) { return from.Definitions(ctx) })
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
		return nil, errors.New("--prune cannot tell which jobs came from the standard input before; name them with --set NAME")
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
func (f *jobSetFlags) checkPrune(ctx context.Context, s *cmdutil.Session, from admin.Inspector, set admin.JobSet) error {
	if !f.Prune || len(f.skipped) == 0 {
		return nil
	}
	jobs, _, err := cmdutil.ListForChange(ctx, s, from)
	for i := range jobs {
		j := &jobs[i].Job.Job
		at := slices.IndexFunc(f.skipped, func(e app.Skipped) bool { return filepath.Base(e.Name) == filepath.Base(j.Source) })
		if at >= 0 && mutate.FromPaths(set.Prune...)(*j) && !slices.ContainsFunc(set.Jobs, func(kept job.Job) bool { return kept.Name == j.Name }) {
			return cmdutil.UsageError(fmt.Errorf("--prune would delete %s, whose file %s is skipped: %s; correct or remove that file", j.Name, f.skipped[at].Name, f.skipped[at].Why))
		}
	}
	return err
}

// warnOfPaths says so if the paths decide what is pruned.
func (f *jobSetFlags) warnOfPaths(s *cmdutil.Session) {
	if f.Prune && f.Set == nil {
		s.Note("warning: --prune matches jobs by absolute path, so it misses jobs if the path changes, and can delete those of another project with the same path. In CI, add --set NAME")
	}
}

// ownerWords says whose job a change replaces.
func ownerWords(o *admin.Owner) string {
	words := "the job of " + o.Source
	if set := job.SetOf(o.Source); set != "" {
		words = "the job of set " + set + " (" + filepath.Base(o.Source) + ")"
	} else if o.Source == "" {
		words = "a job that was not created from a file"
	}
	if o.AppliedBy != "" {
		words += ", last written by " + o.AppliedBy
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
		return nil, errors.New(`the standard input is empty, so the command before it may have failed; write "jobs: []" for no jobs`)
	}
	files := []jobfile.File{{Name: stdinName, Data: data}}
	return append(files, app.ReadBeside(ctx, files, jobfile.MaxBytes-int64(len(data)))...), nil
}

// noteEmptyLimits names the first field that lets a job run more widely than it seems to say.
func noteEmptyLimits(s *cmdutil.Session, set *jobfile.Set) {
	for i := range set.Jobs {
		for _, d := range set.Doubts(&set.Jobs[i]) {
			if d.Cause == jobfile.EmptyLimit {
				s.Note(`warning: the field %s of job %s is empty or zero, so it has no effect; "belfry validate" lists all such fields`, d.Field, set.Jobs[i].Name)
				return
			}
		}
	}
}
