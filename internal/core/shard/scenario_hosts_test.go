package shard_test

import (
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// defineHosts reads "each hosts=w1+w2 stop" and "lock=db permits=2".
func (p *player) defineHosts(j *job.Job) {
	if p.d.HasArg("each") {
		j.Each, j.Hosts, j.StopOnFailure, j.Timeout = job.EachWorker, p.hosts(), p.d.HasArg("stop"), time.Hour
	}
	if j.Lock = p.arg("lock", ""); j.Lock != "" {
		j.LockPermits = max(p.number("permits"), 1)
	}
}

func (p *player) hosts() []string {
	return strings.FieldsFunc(p.arg("hosts", ""), func(r rune) bool { return r == '+' })
}

// requestHosts reads "hosts=w1+w2" of a request.
func (p *player) requestHosts(req *run.Request) {
	if req.Hosts = p.hosts(); req.Type == run.RequestBackfill && len(req.Hosts) > 0 {
		req.Known, req.Hosts = []run.Known{{Job: req.Job, Range: run.Range{From: req.From, To: req.From}, Hosts: req.Hosts}}, nil
	}
}

// printFanOut names the children of a parent, as in rotate@00:10:00/w1.
func (p *player) printFanOut(ev *run.Event) {
	if len(ev.Hosts) == 0 {
		return
	}
	if p.names[ev.Run] == "" && ev.Backfill != "" {
		p.names[ev.Run] = ev.Job + "~" + p.stamp(ev.Due)
	} else if p.names[ev.Run] == "" {
		p.names[ev.Run] = ev.Job + "@" + p.stamp(ev.Due)
	}
	for _, host := range ev.Hosts {
		p.names[run.ChildID(ev.Run, host)] = p.names[ev.Run] + "/" + host
	}
	p.say("fan out   %s to %s", p.names[ev.Run], run.JobList(ev.Hosts))
}
