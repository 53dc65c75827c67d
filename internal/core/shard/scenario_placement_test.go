package shard_test

import (
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// definePlacement reads "isolation=microvm class=heavy runs-on=disk:ssd+zone:a", and "http" or "kafka" for a call.
func (p *player) definePlacement(j *job.Job) {
	j.Isolation, j.Class = job.Isolation(p.arg("isolation", "")), job.Class(p.arg("class", ""))
	if p.d.HasArg("runs-on") {
		j.RunsOn = parseLabels(p.arg("runs-on", ""))
	}
	if p.d.HasArg("http") {
		j.Command, j.HTTP = nil, &job.HTTP{URL: "https://example.com/"}
	}
	if p.d.HasArg("kafka") {
		j.Command, j.Kafka = nil, &job.Message{Topic: "ticks"}
	}
}

// placementField reads "heavy=1", "calls=1", "isolation=microvm" or "labels=disk:ssd+zone:a" of a heartbeat.
func (p *player) placementField(m *member.Member, name, value string) {
	switch name {
	case "slots":
		p.scan(value, &m.Runs.Total)
	case "spare":
		p.scan(value, &m.Runs.Spare)
	case "last-start":
		p.scan(value, &m.Runs.LastStart)
	case "turnover":
		p.scan(value, &m.Runs.Turnover)
	case "heavy":
		p.scan(value, &m.Heavy.Free)
		m.Heavy.Total = 9
	case "calls":
		p.scan(value, &m.Calls.Free)
		m.Calls.Total, m.Reads = 9, job.Version3
		m.Executors, m.CallExecutors = []job.Kind{job.KindExec, job.KindHTTP, job.KindKafka}, []job.Kind{job.KindHTTP, job.KindKafka}
	case "executor":
		m.Executors, m.Reads = []job.Kind{job.KindExec, job.Kind(value)}, job.Version3
	case "isolation":
		m.Isolations = append(m.Isolations, job.Isolation(value))
	case "labels":
		m.Labels, m.Reads = parseLabels(value), job.Version3
	default:
		p.d.Fatalf(p.t, "unknown field of a beat: %s", name)
	}
}

func parseLabels(text string) map[string]string {
	labels := map[string]string{}
	for pair := range strings.SplitSeq(text, "+") {
		name, value, _ := strings.Cut(pair, ":")
		labels[name] = value
	}
	return labels
}
