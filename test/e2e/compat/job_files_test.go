package compat

import (
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// deadlineAlone is a job whose catch-up window is an hour up to release 0.4, and its deadline from 0.5 on.
const deadlineAlone = `
jobs:
  - {name: report, schedule: "0 3 * * *", command: "true", start_deadline: 5m}
`

// holidays is the calendar file that a block of the manual refers to.
const holidays = `BEGIN:VCALENDAR
BEGIN:VEVENT
DTSTART;VALUE=DATE:20271003
END:VEVENT
END:VCALENDAR
`

// TestJobFiles has each release apply its own job files. This tree's binary must show the same jobs, and
// find nothing to change. No member is started, so none of the jobs runs.
func TestJobFiles(t *testing.T) {
	repo.Slow(t, "it applies more than a hundred files")
	t.Parallel()
	for _, r := range sampledReleases() {
		t.Run(r.Commit, func(t *testing.T) {
			t.Parallel()
			old, source := released(t, r), r.Source(t)
			for _, name := range collectJobFiles(t, source) {
				t.Run(name, func(t *testing.T) { testJobFile(t, old, filepath.Join(source, name)) })
			}
		})
	}
}

func testJobFile(t *testing.T, old version, file string) {
	c := newTopics(t)
	c.version = old
	c.belfry("apply", "-f", file)
	before := c.definitions()

	c.version = current()
	isCrontabOfFirstRelease := old.Release == Releases()[0] && filepath.Ext(file) == ".crontab"
	if isCrontabOfFirstRelease {
		c.requireOnlyMoveToHome(file, before)
		return
	}
	c.requireEmptyPlan(file)
	require.NotRegexp(t, `(?m)^[-+~] `, c.belfry("apply", "-f", file), "the same job file changes nothing")
	require.Equal(t, before, c.definitions(), "the jobs after the upgrade")

	// Earlier releases may disagree with the last one, whose meaning holds for new jobs.
	if old.Release != Latest() {
		return
	}
	fresh := newTopics(t)
	fresh.version = current()
	fresh.belfry("apply", "-f", file)
	require.Equal(t, before, fresh.definitions(), "the jobs of a new installation")
	fresh.version = old
	fresh.requireEmptyPlan(file)
}

// requireOnlyMoveToHome allows the one difference from release 0.1: in all later
// releases, the jobs of a crontab run in their user's home folder, as in cron.
func (c *cluster) requireOnlyMoveToHome(file string, jobs map[any]map[string]any) {
	c.t.Helper()
	for _, definition := range jobs {
		definition["working_dir"] = "~"
	}
	c.belfry("apply", "-f", file)
	require.Equal(c.t, jobs, c.definitions())
}

// requireEmptyPlan relies on the exit code of plan, which is 6 if anything would change.
func (c *cluster) requireEmptyPlan(file string) {
	c.t.Helper()
	c.belfry("plan", "-f", file)
}

// definitions returns the stored jobs by name.
func (c *cluster) definitions() map[any]map[string]any {
	c.t.Helper()
	byName := map[any]map[string]any{}
	for _, j := range query[[]jobInfo](c, "jobs") {
		byName[j.name()] = j.Job
	}
	require.NotEmpty(c.t, byName)
	return byName
}

// collectJobFiles returns the names of the job files in a source tree. It adds a file for deadlineAlone,
// and one for each block of the manual that defines a job.
func collectJobFiles(t *testing.T, source string) (names []string) {
	t.Helper()
	tree := os.DirFS(source)
	read := func(name string) string {
		content, err := fs.ReadFile(tree, name)
		require.NoError(t, err)
		return string(content)
	}
	write := func(name, content string) {
		require.NoError(t, os.WriteFile(filepath.Join(source, name), []byte(content), 0o600))
	}
	add := func(name, content string) {
		write(name, content)
		names = append(names, name)
	}
	notJobFiles := []string{"values.yaml", "invalid.yaml", "integrations.yaml"} // the last is a template
	yamlBlock := regexp.MustCompile("(?ms)^```yaml\n(.*?)^```")
	require.NoError(t, fs.WalkDir(tree, ".", func(name string, _ fs.DirEntry, err error) error {
		switch {
		case err != nil:
			return err
		case slices.Contains(notJobFiles, filepath.Base(name)):
		case strings.HasSuffix(name, ".crontab"):
			names = append(names, name)
		case strings.HasSuffix(name, ".yaml") && definesJob(read(name)):
			names = append(names, name)
		case strings.HasSuffix(name, ".md"):
			for i, block := range yamlBlock.FindAllStringSubmatch(read(name), -1) {
				if definesJob(block[1]) {
					add(fmt.Sprintf("%s.%d.yaml", name, i+1), block[1])
					write(filepath.Join(filepath.Dir(name), "holidays.ics"), holidays)
				}
			}
		}
		return nil
	}))
	require.Contains(t, names, "examples/jobs.yaml")
	add("deadline-alone.yaml", deadlineAlone)
	return names
}

// definesJob tells a job file from other YAML, and from an excerpt that leaves out the action.
func definesJob(text string) bool {
	hasJobs := regexp.MustCompile(`(?m)^jobs:`).MatchString(text)
	hasAction := regexp.MustCompile(`\b(command|http|kafka|kubernetes):`).MatchString(text)
	return hasJobs && hasAction
}
