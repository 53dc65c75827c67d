package scheduler

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/job"
	"github.com/belfry-cron/belfry/internal/topic"
)

func TestADefinitionHasNothingOfTheOneBefore(t *testing.T) {
	owner := &tenure{loop: &loop{scheduler: &scheduler{o: Options{Shards: 1}}}, replayed: 1}
	var d definition
	for _, j := range []job.Job{
		{Name: "first", User: "ann", Labels: map[string]string{"team": "a"}},
		{Name: "second", Labels: map[string]string{"zone": "b"}},
	} {
		j.Cluster, j.Command = "cluster-a", []string{"true"}
		value, err := topic.EncodeJob(topic.Job{Job: j})
		require.NoError(t, err)
		owner.decodeJob(&kgo.Record{Key: []byte(j.Name), Value: value}, &d)
		require.Equal(t, j.WithDefaults(), d.record.Job)
	}
}

func TestATransactionHasNothingOfTheOneBefore(t *testing.T) {
	var x transaction
	for _, jobs := range [][]string{{"first", "second", "third"}, {"a", "b"}} {
		x.reset(len(jobs))
		var want []kgo.Record
		for _, name := range jobs {
			// The values outgrow the room that was made for them.
			value := strings.Repeat(name, 2*usualRecord)
			x.add("events", 1, name, name, x.keep(append(x.text, value...)))
			want = append(want, kgo.Record{Topic: "events", Partition: 1, Key: []byte(name), Value: []byte(value)})
		}
		require.Equal(t, want, x.records)
		require.Equal(t, jobs, x.jobs)
		require.Len(t, x.text, (2*usualRecord+1)*len(strings.Join(jobs, "")))
	}
}
