package cli

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/app"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/textfile"
)

// jobSetFlags say which jobs apply and plan are about.
type jobSetFlags struct {
	Files []string `short:"f" name:"file" required:"" placeholder:"FILE|DIR" predictor:"file" help:"Job files, or folders of them; - reads YAML or JSON from the standard input."`
	Set   *string  `placeholder:"NAME" help:"Name these jobs as a set, so that --prune finds them from any folder. Use it in CI."`
	Prune bool     `help:"Jobs of the set that are no longer in the files are deleted. Without --set, the absolute paths of the files and folders decide."`
}

// read returns the jobs with their sources, and the files that they are from.
func (f *jobSetFlags) read(ctx context.Context, s *session) (admin.JobSet, []job.File, error) {
	owned, err := f.owned()
	if err != nil {
		return admin.JobSet{}, nil, usageError(err)
	}
	files, err := readFiles(ctx, s, f.Files)
	if err != nil {
		return admin.JobSet{}, nil, err
	}
	parsed, err := parseSet(files)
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
	return set, files, err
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

// warnOfPaths says so if the paths decide what is pruned.
func (f *jobSetFlags) warnOfPaths(s *session) {
	if f.Prune && f.Set == nil {
		s.note("warning: --prune goes by the absolute path; if that changes or other projects use it too, as in CI, add --set NAME")
	}
}

// ownerWords says whose job a change replaces.
func ownerWords(o *admin.Owner) string {
	words := "the job of " + o.Source
	if set := job.SetOf(o.Source); set != "" {
		words = "the job of set " + set + " (" + filepath.Base(o.Source) + ")"
	} else if o.Source == "" {
		words = "a job that came from no file"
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
func readStdin(ctx context.Context) ([]job.File, error) {
	var data []byte
	read := make(chan error, 1)
	go func() { // no signal ends the read
		var err error
		data, err = textfile.Read(os.Stdin, "the standard input", job.MaxFile)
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
	files := []job.File{{Name: stdinName, Data: data}}
	return append(files, app.ReadBeside(ctx, files, job.MaxBytes-int64(len(data)))...), nil
}
