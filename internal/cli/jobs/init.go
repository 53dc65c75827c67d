package jobs

import (
	_ "embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/settings"
	"github.com/belfry-cron/belfry/internal/core/jobschema"
	"github.com/belfry-cron/belfry/internal/core/run"
)

//go:embed init.yaml
var firstJobs string

//go:embed init_targets.yaml
var firstTargets string

// firstJobsFile is the name of the file that init writes if it gets none.
const firstJobsFile = "jobs.yaml"

// schemaFile is where init writes the JSON Schema, relative to the job file. Its folder is hidden,
// so that Belfry passes over it in silence when it reads the folder of the job file.
const schemaFile = ".belfry/job-file.json"

// InitCmd is "belfry init".
type InitCmd struct {
	File string `arg:"" optional:"" default:"." predictor:"file" help:"The file to write, or a folder for jobs.yaml (default: the current one)."`
}

func (InitCmd) Help() string {
	return "It also writes a JSON Schema, " + schemaFile + ", for completion and checks in your editor, and " + run.DefaultTargetsFile + ", which says where notifications go. An existing file is never overwritten.\n\n" +
		"Examples:\n\n    belfry init\n    belfry up --jobs jobs.yaml"
}

// Run writes the file.
func (c *InitCmd) Run(s *cmdutil.Session) error {
	path := c.File
	if info, err := os.Stat(path); err == nil && info.IsDir() || strings.HasSuffix(path, "/") {
		path = filepath.Join(path, firstJobsFile)
	}
	switch {
	case !slices.Contains([]string{".yaml", ".yml"}, strings.ToLower(filepath.Ext(path))):
		return cmdutil.UsageError(fmt.Errorf("%q is not a folder, and the name of a job file must end in .yaml", path))
	case filepath.Base(path) == settings.DefaultFile:
		return cmdutil.UsageError(fmt.Errorf("%s is the name of the settings file; choose another, such as %s", settings.DefaultFile, firstJobsFile))
	}
	err := createFile(path, []byte("# yaml-language-server: $schema=./"+schemaFile+"\n"+firstJobs), 0o666)
	if errors.Is(err, fs.ErrExist) {
		return fmt.Errorf("%s exists and was not changed; name another file, as in \"belfry init more.yaml\"", path)
	}
	if err != nil {
		return fmt.Errorf("writing the job file: %w", err)
	}
	schema := filepath.Join(filepath.Dir(path), schemaFile)
	if err = os.MkdirAll(filepath.Dir(schema), 0o777); err == nil {
		err = createFile(schema, jobschema.File(), 0o666)
	}
	if err != nil && !errors.Is(err, fs.ErrExist) {
		s.Note("editors will not find the file's schema: %v", err)
	}
	if err := createTargets(filepath.Join(filepath.Dir(path), run.DefaultTargetsFile)); err != nil && !errors.Is(err, fs.ErrExist) {
		s.Note("writing the file for the targets of notices: %v", err)
	}
	s.Printf("Wrote %s. To run its jobs:\n\n    belfry up --jobs %s\n", path, path)
	return nil
}

// createTargets writes a file of targets that other users and Git do not get, because the addresses of chats are secret.
func createTargets(path string) error {
	if err := createFile(path, []byte(firstTargets), 0o600); err != nil {
		return err
	}
	return createFile(filepath.Join(filepath.Dir(path), ".gitignore"), []byte("*\n!.gitignore\n!"+filepath.Base(schemaFile)+"\n"), 0o666)
}

// createFile writes a file that must not exist, not even as a link. It leaves no partial file.
func createFile(path string, data []byte, mode fs.FileMode) error {
	f, err := os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return err
	}
	_, err = f.Write(data)
	if err := errors.Join(err, f.Close()); err != nil {
		return errors.Join(err, os.Remove(path))
	}
	return nil
}
