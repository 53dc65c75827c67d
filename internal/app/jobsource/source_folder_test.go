package jobsource

import (
	"bytes"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// watched is a watched folder, and a person who edits its jobs.
type watched struct {
	t      *testing.T
	dir    string
	topics *scan.Topics
	source *Source
	person admin.Writer
}

func newFolder(t *testing.T) *watched {
	t.Helper()
	t.Parallel()
	f := &watched{t: t, dir: t.TempDir(), topics: newStore(t)}
	f.person = direct.NewWriters(direct.WriterOptions{Topics: f.topics}).As(access.Principal{Name: "alice", Role: access.Editor, Via: access.Web})
	f.source, _ = newSource(t, f.topics, f.dir)
	return f
}

// write writes files, given as names and texts, and lets the source settle. An empty text
// removes the file.
func (f *watched) write(files ...string) {
	f.t.Helper()
	for i := 0; i < len(files); i += 2 {
		if path := filepath.Join(f.dir, files[i]); files[i+1] == "" {
			require.NoError(f.t, os.Remove(path))
		} else {
			require.NoError(f.t, os.WriteFile(path, []byte(files[i+1]+"\n"), 0o600))
		}
	}
	polls(f.t, f.source, pollsToRemove+1)
}

func (f *watched) restart() {
	f.source, _ = newSource(f.t, f.topics, f.dir)
	f.write()
}

func (f *watched) edit(name, command string) {
	f.t.Helper()
	j := current(f.t, f.topics)[name].Job
	j.Command = []string{"/bin/sh", "-c", command}
	_, err := f.person.PutJob(f.t.Context(), j, edits.AnyVersion)
	require.NoError(f.t, err)
}

func (f *watched) delete(name string) {
	require.NoError(f.t, f.person.DeleteJob(f.t.Context(), name, edits.AnyVersion, nil))
}

// has checks the names and the commands of all jobs.
func (f *watched) has(want map[string]string, why string) {
	f.t.Helper()
	got := map[string]string{}
	for name, j := range current(f.t, f.topics) {
		got[name] = j.Job.Command[2]
	}
	require.Equal(f.t, want, got, why)
}

func TestSourceKeepsEditsAndDeletions(t *testing.T) {
	f := newFolder(t)
	const a = "jobs: [{name: deleted, command: one}, {name: edited, command: one}, {name: sibling, command: one}]"
	f.write("a.yaml", a, "b.yaml", "jobs: [{name: other, command: one}]")
	f.delete("deleted")
	f.edit("edited", "first")
	f.edit("edited", "second")

	f.write("b.yaml", "jobs: [{name: other, command: two}]")
	f.has(map[string]string{"edited": "second", "sibling": "one", "other": "two"}, "another file changed")
	changed := strings.Replace(a, "sibling, command: one", "sibling, command: two", 1)
	f.write("a.yaml", changed)
	want := map[string]string{"edited": "second", "sibling": "two", "other": "two"}
	f.has(want, "another job of the file changed")
	f.restart()
	f.has(want, "a restart")
	f.write("a.yaml", "", "c.yaml", changed)
	f.has(want, "the file was renamed")
	require.Equal(t, filepath.Join(f.dir, "c.yaml"), current(t, f.topics)["edited"].Job.Source)
	f.restart()
	f.has(want, "a restart after that")

	f.write("c.yaml", strings.ReplaceAll(a, "one", "two"))
	f.has(map[string]string{"deleted": "two", "edited": "two", "sibling": "two", "other": "two"}, "their own definitions changed")
}

// TestSourceThatLagsKeepsEdits covers two schedulers whose copies of a folder change one after
// the other.
func TestSourceThatLagsKeepsEdits(t *testing.T) {
	f := newFolder(t)
	slow := &watched{t: t, dir: t.TempDir(), topics: f.topics}
	slow.source, _ = newSource(t, f.topics, slow.dir)
	for _, each := range []*watched{slow, f} {
		each.write("a.yaml", "jobs: [{name: a, command: one}]")
	}
	f.write("a.yaml", "jobs: [{name: a, command: two}]")
	slow.write("b.yaml", "jobs: []")
	f.has(map[string]string{"a": "two"}, "the old copy does not undo the change")
	f.edit("a", "edited")
	slow.write("a.yaml", "jobs: [{name: a, command: two}]")
	f.has(map[string]string{"a": "edited"}, "the change was applied before the edit")
}

func TestOverrideEndsWithItsDefinition(t *testing.T) {
	f := newFolder(t)
	const a = "jobs: [{name: deleted, command: one}, {name: edited, command: one}]"
	f.write("a.yaml", a)
	f.delete("deleted")
	f.edit("edited", "mine")
	f.write("a.yaml", "jobs: [{name: edited, command: mine}]")
	f.write("a.yaml", a)
	f.has(map[string]string{"deleted": "one", "edited": "one"}, "the file took both changes over, and then went back")
}

func TestTombstoneOfAnOverrideIsRenewed(t *testing.T) {
	f := newFolder(t)
	f.write("a.yaml", "jobs: [{name: a, command: one}]")
	f.delete("a")
	renew := func(days int) int {
		later := direct.NewWriters(direct.WriterOptions{Topics: f.topics, Changes: change.Options{Now: func() time.Time { return time.Now().AddDate(0, 0, days) }}})
		require.NoError(t, later.Editor(access.Principal{}).RenewOverrides(t.Context(), []string{f.dir}, f.source.applied))
		return records(t, f.topics)
	}
	require.Equal(t, []int{2, 3, 3}, []int{renew(1), renew(3), renew(4)})
	f.restart()
	f.has(map[string]string{}, "the new tombstone is an override too")
}

func TestBrokenFileDoesNotBlockTheOthers(t *testing.T) {
	f := newFolder(t)
	const shared = "blackouts: [{name: night, weekly: 'sun 02:00..04:00'}]\njobs: [{name: a, command: one}]"
	f.write("a.yaml", shared, "b.yaml", "jobs: [{name: b, command: one}, {name: moved, command: one}]")
	require.Nil(t, f.source.status.Problem())

	f.write("a.yaml", "blackouts: [", "b.yaml", "jobs: [{name: b, command: two}]", "new.yaml", "jobs:\n  - {name: moved, command: two, hunter2: x}")
	f.has(map[string]string{"a": "one", "b": "two", "moved": "one"}, "no job is removed")
	require.Len(t, current(t, f.topics)["b"].Job.Blackouts, 1, "the broken file keeps its earlier content")
	status := f.source.status.Problem()
	require.True(t, status.Partial)
	require.Equal(t, "a.yaml", status.Errors[0].File)
	require.Equal(t, []member.FileError{{File: "new.yaml", Line: 2, Column: 33}}, status.Errors[1:])

	f.source, _ = newSource(t, f.topics, f.dir)
	f.write("b.yaml", "jobs: [{name: b, command: three}]")
	f.has(map[string]string{"a": "one", "b": "two", "moved": "one"}, "after a restart, the blackouts of the broken file are unknown")
	require.False(t, f.source.status.Problem().Partial)

	f.write("a.yaml", shared, "new.yaml", "")
	f.has(map[string]string{"a": "one", "b": "three"}, "mended")
	require.Nil(t, f.source.status.Problem())
}

func TestUnreadableFileDoesNotBlockTheOthers(t *testing.T) {
	f := newFolder(t)
	f.write("a.yaml", "jobs: [{name: a, command: one}]")
	require.NoError(t, os.Symlink("absent", filepath.Join(f.dir, "link.yaml")))
	f.write("a.yaml", "jobs: [{name: a, command: two}]")
	f.has(map[string]string{"a": "two"}, "")
	require.Equal(t, []member.FileError{{File: "link.yaml"}}, f.source.status.Problem().Errors)
}

func TestSourceNamesASkippedFileOnce(t *testing.T) {
	f := newFolder(t)
	var log bytes.Buffer
	f.source.log = slog.New(slog.NewTextHandler(&log, nil))
	f.write("a.yaml", "jobs: [{name: a, command: one}]", "b.json", `{"jobs": [{"name": "b", "command": "one"}]}`, "c.yaml.txt", "x")
	f.write("a.yaml", "jobs: [{name: a, command: two}]", "b.json", `{"name": "b"}`)
	require.Equal(t, 1, strings.Count(log.String(), "c.yaml.txt"))
	require.Equal(t, 1, strings.Count(log.String(), "b.json"))
	f.has(map[string]string{"a": "two", "b": "one"}, "a skipped file keeps its jobs")
}

func TestUnchangedFileWithoutLineEndDelaysNothing(t *testing.T) {
	f := newFolder(t)
	require.NoError(t, os.WriteFile(filepath.Join(f.dir, "a.yaml"), []byte("jobs: []"), 0o600))
	f.write()
	require.NoError(t, os.WriteFile(filepath.Join(f.dir, "b.yaml"), []byte("jobs: [{name: b, command: one}]\n"), 0o600))
	polls(t, f.source, pollsToApply)
	f.has(map[string]string{"b": "one"}, "")
}

func TestSourceWaitsForOldMembers(t *testing.T) {
	f := newFolder(t)
	send := func(incarnation int64, reads int) {
		value, err := topic.EncodeHeartbeat(member.Heartbeat{ID: "s", Role: member.RoleScheduler, Incarnation: incarnation, Seq: 1, At: time.Now(), Reads: reads})
		require.NoError(t, err)
		require.NoError(t, f.topics.Client.ProduceSync(t.Context(), &kgo.Record{Topic: f.topics.Names.Members(), Key: []byte("s"), Value: value}).FirstErr())
	}
	send(1, 0)
	f.write("a.yaml", "jobs: [{name: a, command: one}]")
	f.write("a.yaml", "jobs: [{name: a, command: two, runs_on: {disk: ssd}}]")
	f.has(map[string]string{"a": "one"}, "the old scheduler could not read the job")
	require.Equal(t, member.FilesOldMembers, f.source.status.Problem().Reason)

	send(2, job.NewestVersion)
	f.write()
	f.has(map[string]string{"a": "two"}, "the scheduler is upgraded")
	require.Nil(t, f.source.status.Problem())
}
