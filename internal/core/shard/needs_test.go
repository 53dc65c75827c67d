package shard_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/shard"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// Scenarios about needs have these further arguments and commands:
//
//	shard limits=N
//	job NAME [past] needs=JOB[:ON][:all]+… needs-timeout= outputs=NAME+…
//	finish RUN output=NAME:VALUE
//	run|backfill JOB chain=ID [after=JOB+…] [before=JOB+…] [ignore-needs] [known=JOB output=NAME:VALUE]
//	mark_succeeded RUN [output=NAME:VALUE]
//	hold | release        signals stay in the log unread, or are read again

func (p *player) list(name string) []string {
	return slices.DeleteFunc(strings.Split(p.arg(name, ""), "+"), func(s string) bool { return s == "" })
}

func (p *player) defineNeeds(j *job.Job) {
	for _, text := range p.list("needs") {
		words := strings.Split(text, ":")
		need := job.Need{Job: words[0]}
		for _, word := range words[1:] {
			if word == string(job.MatchAll) {
				need.Match = job.MatchAll
			} else {
				need.On = job.On(word)
			}
		}
		j.Needs = append(j.Needs, need)
	}
	j.Timezone = p.arg("zone", j.Timezone)
	j.DependsOnPast = p.d.HasArg("past")
	j.NeedsTimeout, j.Outputs = duration(p.t, p.arg("needs-timeout", "0s")), p.list("outputs")
}

func (p *player) outputs() map[string]string {
	if name, value, ok := strings.Cut(p.arg("output", ""), ":"); ok {
		return map[string]string{name: value}
	}
	return nil
}

// requestNeeds completes a request with what concerns needs.
func (p *player) requestNeeds(req *run.Request) {
	req.IgnoreNeeds = p.d.HasArg("ignore-needs")
	for _, upstream := range p.list("known") {
		req.Known = append(req.Known, run.Known{Job: upstream, Range: run.Range{From: midnight(), To: p.now}, Outputs: p.outputs()})
	}
	if id := p.arg("chain", ""); id != "" {
		req.Chain = &run.Chain{ID: id, Needs: p.list("after"), Dependants: p.list("before")}
	}
	if req.Type == run.RequestMarkSucceeded {
		_, due, _ := strings.Cut(p.subject(), "@")
		req.Run, req.Due, req.Outputs = p.runID(p.subject()), p.clock(due), p.outputs()
	}
}

// deliver sends the signals of a Step through their codec and the log, back to the shard.
func (p *player) deliver(signals []run.Event) {
	for _, sig := range signals {
		if timing := sig.Signal.Timing; timing != nil && p.oldTiming {
			sig.Signal.Timing = &run.Inherited{Timing: timing.Timing, Via: timing.Via}
		}
		value, err := topic.EncodeEvent(sig)
		require.NoError(p.t, err)
		sig, err = topic.DecodeEvent(value)
		require.NoError(p.t, err)
		p.inFlight = append(p.inFlight, sig)
	}
	if p.holding || len(p.inFlight) == 0 {
		return
	}
	var inputs []shard.Input
	for _, sig := range p.inFlight {
		p.log = append(p.log, run.Logged{Event: sig, Offset: int64(len(p.log))})
		inputs = append(inputs, shard.Reported(p.log[len(p.log)-1]))
	}
	p.inFlight = nil
	p.rounds++
	require.Less(p.t, p.rounds, 200, "the signals do not come to rest")
	p.step(inputs...)
	p.rounds--
}

// describeNeed returns the end of the line for an event or a notice with the status of a need.
func (p *player) describeNeed(s *run.NeedStatus) string {
	if s == nil {
		return ""
	}
	text := " " + s.Job
	if !s.Due.IsZero() {
		text += "@" + p.stamp(s.Due)
	}
	text += fmt.Sprintf(" is %s: %s", s.Result, s.Verdict)
	if s.Blocked {
		text += ", blocked"
	}
	if f := s.Failure; f != nil && f.Job != s.Job {
		text += fmt.Sprintf(", because %s failed, via %s", p.name(f.Run), strings.Join(f.Via, ", "))
	}
	return text
}

func (p *player) describeInputs(r *run.Run) (more []string) {
	if p.periods && !r.PreviousDue.IsZero() {
		more = append(more, "after "+r.PreviousDue.Format("01-02 15:04:05"))
	}
	if r.DueOffset != 0 {
		more = append(more, "offset="+r.DueOffset.String())
	}
	for _, name := range slices.Sorted(maps.Keys(r.Inputs)) {
		more = append(more, name+"="+r.Inputs[name])
	}
	return more
}
