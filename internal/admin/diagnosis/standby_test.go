package diagnosis_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

func TestAStandbyLeadsToRecover(t *testing.T) {
	const command = "belfry recover --from-prefix east.belfry. --brokers west:9092"
	for want, change := range map[string]func(*diagnosis.Facts){
		"is ready, and its copy lags by 2s.*" + command: func(*diagnosis.Facts) {},
		"lags by 1m2s.*" + command:                      func(f *diagnosis.Facts) { f.Now = f.Now.Add(time.Minute) },
		"no scheduler waits":                            func(f *diagnosis.Facts) { f.Standby.Schedulers = nil },
		"no worker of cluster-b":                        func(f *diagnosis.Facts) { f.Standby.Copy.Clusters = []string{"cluster-b"} },
		`the same "belfry move" again`:                  func(f *diagnosis.Facts) { f.Standby.Move = &topicadmin.MoveRecord{} },
		"^passive; for all$":                            func(f *diagnosis.Facts) { f.Limited = true },
	} {
		end := time.Date(2026, 11, 1, 3, 0, 0, 0, time.UTC)
		f := diagnosis.Facts{Now: end.Add(2 * time.Second), Kafka: []topicadmin.Finding{{Check: topicadmin.PassiveCheck, Problem: "passive", Remedy: "for all"}}}
		f.Standby = &diagnosis.Standby{Copy: &diagnosis.Copy{Prefix: "east.belfry.", End: end}, Schedulers: []string{"s"}, Flags: "--brokers west:9092"}
		change(&f)
		said := f.StandbyReady()
		for _, finding := range diagnosis.Check(&f) {
			if finding.Problem != "" {
				require.Empty(t, said, "it says one thing")
				said = finding.Problem + "; " + finding.Remedy
			}
		}
		require.Regexp(t, want, said)
	}
}
