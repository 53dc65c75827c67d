package direct_test

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/edits"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/plan"
)

func TestMissingTargetsAreNamed(t *testing.T) {
	ann := direct.NewWriters(direct.WriterOptions{Topics: newWorld(t).Topics, Edits: edits.Options{Targets: func() []string { return []string{"chat"} }}}).As(editor("ann"))
	parsed, err := jobfile.Parse([]jobfile.File{{Name: "a.yaml", Data: []byte("jobs: [{name: a, command: x, notify: [{when: failed, to: [chat, pager]}]}]")}})
	require.NoError(t, err)
	const want = "the server has no target pager, so its notices become dead letters (it has chat)"
	f, err := ann.Plan(t.Context(), edits.JobSet{Jobs: parsed.Jobs}, plan.Window{})
	require.NoError(t, err)
	require.Equal(t, want, f.Jobs[0].Warning)
	changes, err := ann.Apply(t.Context(), edits.JobSet{Jobs: parsed.Jobs}, false)
	require.NoError(t, err)
	require.Equal(t, want, changes[0].Warning)
}

func TestPlanSaysWhatItLeavesOut(t *testing.T) {
	m, set := newWorld(t).mutator(), edits.JobSet{}
	for _, name := range "abcdefghijklmnopqrst" {
		j := backup().WithDefaults()
		j.Name, j.Stdin = string(name), "hush"
		set.Jobs = append(set.Jobs, j)
	}
	_, err := m.As(editor("ann")).Apply(t.Context(), set, false)
	require.NoError(t, err)
	for i := range set.Jobs {
		set.Jobs[i].Stdin, set.Jobs[i].Command = "guess", []string{strings.Repeat("x", 60_000)}
	}
	f, err := m.As(access.Principal{Name: "ci", Role: access.Viewer}).Plan(t.Context(), set, plan.Window{})
	require.NoError(t, err)
	require.Len(t, f.Jobs[0].Values, 1)
	require.Empty(t, f.Jobs[19].Values)
	require.Regexp(t, "exceed 1 MiB.*were not compared", strings.Join(f.Warnings, " "))
}
