package jobfile

import (
	"os"
	"strings"
	"testing"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/text/yamlfile"
	"github.com/belfry-cron/belfry/test/harness/garble"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// itemSeeds returns YAML files whose jobs can be read one at a time.
func itemSeeds(t *testing.T) []string {
	seeds := []string{`jobs:
  - name: a/b-1
    schedule: "*/5 * * * mon"   
    command: /bin/x 'it''s' | y > z && w:v 100%  a#b
    labels: {team: "t 1", on: 'x y', n: 5,o: .5}
    # a comment
    env:
      A: b

      C: ''
    retry_backoff:
        initial: 5s
        factor: 1.5
  - {name: b, schedule: "@hourly", command: [echo, "a, b", 'c: d', 7]}
  -   name: c
      command: echo "x:y"
      retries: 0x1F
      paused: true
`, `clusters: [x]
defaults: &d
  retries: 3
jobs: # all
- name: a
  command: &c |
    echo
    - name: b
  env: {A: "\t"}
- <<: *d
  name: b
  command: *c
- name: null
  command: ~
- name: c
  command: it goes
    on
`}
	for _, path := range []string{"yaml_good", "yaml_form", "yaml_fields", "calendars"} {
		data, err := os.ReadFile("testdata/golden/" + path)
		require.NoError(t, err)
		for part := range strings.SplitSeq(string(data), "\nparse\n") {
			input, _, _ := strings.Cut(part, "\n----")
			if strings.Contains(input, "jobs:\n") {
				seeds = append(seeds, input+"\n")
			}
		}
	}
	return seeds
}

// TestItemsAreAsTheWholeFile checks that reading an item alone gives the same as
// reading the whole file, including columns.
func TestItemsAreAsTheWholeFile(t *testing.T) {
	repo.Slow(t, "it needs many generated files")
	seeds := itemSeeds(t)
	var s *source
	exact := cmp.AllowUnexported(node{})
	// The position of empty values and of texts with several lines depends on
	// what follows them.
	alike := cmp.FilterPath(func(path cmp.Path) bool {
		field := path.Last().String()
		if field != ".Line" && field != ".Column" {
			return false
		}
		a, b := path.Index(-2).Values()
		return s.at(new(a.Interface().(node))).length+s.at(new(b.Interface().(node))).length == 0
	}, cmp.Ignore())
	parsed := 0
	for i := range 20_000 {
		text := seeds[i%len(seeds)]
		if i >= len(seeds) {
			text = garble.Text(text, uint64(i))
		}
		var problem *job.Problem
		s, problem = newSource(File{Name: "jobs.yaml", Data: []byte(text)})
		if problem != nil {
			continue
		}
		docs, _ := yamlfile.Documents(s.text)
		if len(docs) != 1 {
			continue
		}
		y, _ := newYAML(s, docs[0])
		if y == nil {
			continue
		}
		root, problems, _ := s.build(s.newBuilder(), docs[0])
		for k, item := range y.items {
			alone, _, _ := y.source.build(y.builder, item)
			if alone == nil || len(alone.Items) != 1 || alone.Items[0] != nil && alone.Items[0].Kind == nothing {
				break // from here on, the whole file is read at once
			}
			job := alone.Items[0]
			if root == nil || len(problems) > 0 {
				continue // a later item is invalid
			}
			require.Greater(t, len(root.Pairs[len(root.Pairs)-1].Value.Items), k, s.text)
			whole := root.Pairs[len(root.Pairs)-1].Value.Items[k]
			parsed++
			require.Empty(t, cmp.Diff(whole, job, exact, alike), s.text)
		}
	}
	require.Greater(t, parsed, 10_000)
}
