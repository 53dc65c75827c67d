package jobs

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// EditCmd is "belfry edit".
type EditCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	Job  string `arg:"" help:"Name of the job."`
	From string `placeholder:"FILE" predictor:"file" help:"Begin with the text of this file, such as that of a failed edit."`
}

func (EditCmd) Help() string {
	return "Opens the job in the editor that VISUAL or EDITOR names, or else in vi, and saves it when the editor exits. An empty file cancels. " +
		"If the text is invalid or somebody else has changed the job meanwhile, nothing is saved, and your text is kept in a file. Comments are not stored.\n\n" +
		"Examples:\n\n    belfry edit backup\n    EDITOR='code --wait' belfry edit backup"
}

// Run lets the user edit a job.
func (c *EditCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	record, err := k.Reader.Job(ctx, c.Job)
	was := &record.Job
	switch {
	case err != nil:
		return err
	case c.Server != "" && edits.HasHiddenValues(was):
		return hiddenValues(c.Job)
	case !edits.Writable(*was):
		return fmt.Errorf("%s cannot be edited: %s; change its file and apply that", c.Job, unwritable(was))
	}
	path, err := c.draft(was)
	if err != nil {
		return err
	}
	put, err := c.editUntilSaved(ctx, s, k.Writer, was, path)
	if text, _ := os.ReadFile(path); err != nil && len(text) > 0 && string(text) != jobfile.YAML(*was) {
		return c.keep(ctx, s, path, err)
	}
	_ = os.Remove(path) // it may be gone already
	if err != nil {
		return err
	}
	return c.report(s, was, put)
}

// draft writes the text to a new file that only the user can read, and returns its path.
func (c *EditCmd) draft(was *job.Job) (path string, err error) {
	text := []byte(jobfile.YAML(*was))
	if c.From != "" {
		if text, err = textfile.Load(os.Open, c.From); err != nil {
			return "", cmdutil.UsageError(fmt.Errorf("--from: %w", err))
		}
	}
	f, err := os.CreateTemp("", "belfry-edit-*.yaml")
	if err == nil {
		_, err = f.Write(text)
		err = cmp.Or(err, f.Close())
	}
	if err != nil {
		return "", fmt.Errorf("writing a file for the editor: %w", err)
	}
	return f.Name(), nil
}

// editUntilSaved starts the editor and saves the result. On a terminal it offers to correct a wrong text.
func (c *EditCmd) editUntilSaved(ctx context.Context, s *cmdutil.Session, to admin.JobWriter, was *job.Job, path string) (edits.Put, error) {
	for {
		if err := runEditor(ctx, s, path); err != nil {
			return edits.Put{}, err
		}
		put, err := saveDraft(ctx, to, was, path)
		if cmdutil.ExitCode(cmdutil.Explain(err)) != cmdutil.ExitUsage || !s.CanAsk() {
			return put, err
		}
		cmdutil.Complain(s.Err, err)
		if again, err := s.Confirm(ctx, "Edit again?", true); !again {
			return put, cmp.Or(err, cmdutil.UsageError(errors.New(c.Job+" is not changed")))
		}
	}
}

// runEditor lets a shell start the editor, as git does, because the variable may have arguments.
func runEditor(ctx context.Context, s *cmdutil.Session, path string) error {
	editor := cmp.Or(os.Getenv("VISUAL"), os.Getenv("EDITOR"))
	if editor == "" && !s.CanAsk() {
		return cmdutil.UsageError(errors.New("there is no terminal for vi; set EDITOR, or use \"belfry export\" and \"belfry apply\""))
	}
	editor = cmp.Or(editor, "vi")
	s.Progress.Stop()
	// Ctrl-C is for the editor, which must not be killed with unsaved text.
	cmd := exec.CommandContext(context.WithoutCancel(ctx), "/bin/sh", "-c", editor+` "$@"`, "belfry", path)
	cmd.Stdin, cmd.Stdout, cmd.Stderr = os.Stdin, s.RawErr, s.RawErr // the standard output is for the answer
	if s.OutTTY {
		cmd.Stdout = s.RawOut
	}
	if err := cmd.Run(); err != nil {
		return fmt.Errorf("the editor %q failed, so nothing is saved: %w", editor, err)
	}
	return ctx.Err()
}

// saveDraft replaces the job was with that in a file. The result has no Fields if they are the same or the
// file is empty.
func saveDraft(ctx context.Context, to admin.JobWriter, was *job.Job, path string) (edits.Put, error) {
	text, err := textfile.LoadBinary(os.Open, path)
	if err != nil || len(bytes.TrimSpace(text)) == 0 {
		return edits.Put{Version: was.Digest()}, err
	}
	j, problems := edits.ReadJob(path, text)
	if len(problems) == 0 && j.Name != was.Name {
		problems = job.Problems{{File: path, Field: "name", Message: "a job cannot be renamed", Hint: `use "belfry apply" to create a new job`}}
	}
	if len(problems) > 0 {
		return edits.Put{}, &cmdutil.ProblemsError{Problems: problems}
	}
	if j.Source, j.Unknown = was.Source, was.Unknown; edits.SameJob(*was, j) { // the text cannot say these
		return edits.Put{Version: was.Digest()}, nil
	}
	put, err := to.PutJob(ctx, j, was.Digest())
	return put, cmdutil.PlaceProblems(err, []jobfile.File{{Name: path, Data: text, Exact: true}})
}

// keep returns err with a line that says where the user's text is.
func (c *EditCmd) keep(ctx context.Context, s *cmdutil.Session, path string, err error) error {
	advice := fmt.Sprintf("your text is kept; continue with: belfry edit %s --from %s", c.Job, path)
	if errors.As(err, new(*edits.VersionError)) {
		advice += fmt.Sprintf("\nthat overwrites the other change; to see it first, run \"belfry audit %s\"", c.Job)
	}
	if ctx.Err() != nil { // the error of an interrupted command is not printed
		s.Note("%s", advice)
		return err
	}
	err = cmdutil.Explain(err)
	return cmdutil.WithExitCode(cmdutil.ExitCode(err), fmt.Errorf("%w\n%s", err, advice))
}

func (c *EditCmd) report(s *cmdutil.Session, was *job.Job, put edits.Put) error {
	if len(put.Fields) > 0 && was.Source != "" {
		s.Note("%s came from %s. Change it there too, or this edit will be lost the next time that the job is applied from that file", c.Job, was.Source)
	}
	if put.Warning != "" {
		s.Note("warning: %s", put.Warning)
	}
	if slices.Contains(put.Fields, "signature") {
		s.Note("the signature was for the old definition. Workers that require signed jobs will refuse %s until you apply it with --sign", c.Job)
	}
	switch {
	case c.Output == "json":
		return s.PrintJSON(struct {
			Job string `json:"job"`
			edits.Put
		}{c.Job, put})
	case len(put.Fields) == 0:
		s.Printf("%s is not changed, because your edit made no difference\n", c.Job)
	default:
		s.Printf("%s is changed (%s)\n", c.Job, strings.Join(put.Fields, ", "))
	}
	return nil
}
