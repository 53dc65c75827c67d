package main

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestGeneratedCodeIsCurrent(t *testing.T) {
	files, err := generate(nil)
	require.NoError(t, err)
	require.NotEmpty(t, files)
	for path, want := range files {
		got, err := os.ReadFile(path)
		require.NoError(t, err)
		require.Equal(t, string(want), string(got), `%s is stale. Run "make generate"`, path)
	}
}

func TestAFieldWithoutTagsIsRefused(t *testing.T) {
	const head = "type JobState struct {"
	path, err := filepath.Abs("../../internal/core/jobstate/job.go")
	require.NoError(t, err)
	source, err := os.ReadFile(path)
	require.NoError(t, err)
	fields := "\nText string\nTime time.Time `reset:\"keep\" delete:\"keep\"`"
	_, err = generate(map[string][]byte{path: []byte(strings.Replace(string(source), head, head+fields, 1))})
	require.ErrorContains(t, err, `JobState.Text has no bound. Add a tag such as bound:"word"`)
	require.ErrorContains(t, err, `JobState.Text has no tag reset. Add reset:"keep"`)
	require.ErrorContains(t, err, `JobState.Time has no tag clock`)
}
