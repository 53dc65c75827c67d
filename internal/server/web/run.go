package web

import (
	"context"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
)

// runBody is the page of a run.
type runBody struct {
	ID       run.ID
	Job      string
	Cluster  string
	Mark     mark
	Why      string
	Remedy   string
	Due      moment
	Started  moment
	Ended    moment
	Trigger  string
	Took     string
	Late     string
	Exit     string
	Worker   string
	CPU      string
	Memory   string
	Output   string
	Attempts int
	Version  string
	Env      string // the names of the variables that its request set

	Requested bool   // the history does not have the run yet
	Wait      string // what it waits for, as a sentence
	Until     moment // the end of the wait, if it is known
	Busy      bool   // the members page says more about the wait
	Running   bool

	Action    string // empty for a plain command
	HasStatus bool   // Exit is a status, such as HTTP 503
	Params    string
	TimerKey  string
	RunForm   string // the address of the form for a new run, if the job has parameters

	Chain   chainNote
	Graph   string // its address, if the job has needs or dependants
	Outputs string
	Marked  *markedRow
	Marks   bool // it can be marked as succeeded

	Parent run.ID
	Hosts  []runRow // its children

	Tries    []try // if there were several
	Steps    []step
	StepsCut int

	Log           []logLine
	Follows       bool // more may come
	LogWanted     bool // there is output, or there may be
	DeletesOutput bool

	TraceID  string
	Text     string // of the definition it ran by
	Cancels  bool
	Again    bool
	Rerun    *rerun // nil unless it failed, or a failed run holds it up
	Replay   bool
	Unsigned bool // the job is signed, and the definition of a replay is not
}

// markedRow says who marked a run as succeeded.
type markedRow struct {
	At moment
	By string
}

// try is an attempt, drawn on the time from the due time to the end.
type try struct {
	Number  int
	Bars    []bar
	Mark    mark
	Why     string
	Started moment
	Took    string
	Worker  string
}

// step is a point on the timeline of a run.
type step struct {
	At     moment
	Offset string // from the due time
	Tone   tone
	Word   string
	Note   string
	Href   string // of the upstream run that it is about
}

func (s *Site) run(ctx context.Context, r *http.Request, rd reader) (frame, error) {
	d, err := s.detail(ctx, r.PathValue("id"))
	if err != nil {
		return s.requestedRun(ctx, r, err)
	}
	b := runBodyOf(&d, rd.clock)
	if d.Definition != nil {
		b.Text = jobfile.YAML(rd.shown(d.Definition.Job.Job))
		b.Action = admin.ActionText(&d.Definition.Job.Job.Action)
	}
	if s.o.Installation != "" {
		b.TraceID = d.Row.ID.TraceID(s.o.Installation).String()
	}
	operates := s.o.Writer != nil && rd.Operates()
	b.Cancels = operates && !d.Row.State.Final()
	b.Again = operates
	b.DeletesOutput = operates && d.Run.Ended() && !d.Row.StartedAt.IsZero()
	b.Replay = operates && d.Row.State.Final() && d.Definition != nil
	if err := s.addNeeds(ctx, rd, &d.Run, &b); err != nil {
		return frame{}, err
	}
	s.addHosts(&d, rd, &b)
	if operates {
		row, _ := s.o.History.JobRow(ctx, d.Row.Job, rd.clock.now) // zero if the job was deleted
		b.Unsigned = b.Replay && d.Definition.Job.Job.Signature == "" && row.Job.Job.Signature != ""
		if len(row.Job.Job.Params) > 0 {
			b.RunForm = runFormPath(d.Row.Job, d.Run.Params)
		}
	}
	if d.Row.State.Final() || s.o.Ingester == nil {
		b.Log = renderTail(d.Tail)
	} else {
		b.Follows = true
	}
	b.LogWanted = b.Follows || len(b.Log) > 0
	if over := max(0, len(b.Log)-logPageLines); over > 0 || d.Tail.Before > 0 {
		b.Log = slices.Insert(b.Log[over:], 0, earlierLine())
	}
	live := "run=" + string(d.Row.ID)
	if d.Run.IsParent() { // its children change
		live = "job=" + d.Row.Job
	}
	return frame{Page: "run", Title: d.Row.Job + " " + rd.clock.short(d.Row.Due), Nav: "/runs", Live: live, Body: b}, nil
}

// addNeeds adds what the page says about the jobs up and down the chain, and the timeline.
func (s *Site) addNeeds(ctx context.Context, rd reader, r *ledger.Run, b *runBody) error {
	links, err := s.links(ctx)
	if err != nil {
		return err
	}
	needed := len(links.Graph.Dependants(r.Job)) > 0
	if links.Graph.Job(r.Job) != nil && (needed || len(links.Graph.Needs(r.Job)) > 0) {
		b.Graph = graphPath(r.Job, r.Due)
	}
	mayBeNeeded := needed || !rd.Who.Scope.Whole() // by hidden jobs
	b.Marks = b.Again && mayBeNeeded && r.Ended() && r.State != run.StateSucceeded && r.Marked == nil
	if b.Outputs = admin.PairsText(r.Outputs()); r.Marked != nil {
		b.Marked = &markedRow{rd.clock.moment(r.Marked.At), r.Marked.By}
	}
	if b.Chain, err = s.chainOf(ctx, r, rd); err != nil {
		return err
	}
	if b.Again && r.State == run.StateDead {
		if b.Rerun, err = s.rerunOfFailed(ctx, r, links.Graph.Dependants(r.Job)); err != nil {
			return err
		}
	} else if b.Again {
		b.Rerun = b.Chain.Rerun
	}
	needs, err := s.needSteps(ctx, r, rd.clock)
	b.Steps, b.StepsCut = steps(r, needs, rd.clock), r.NotesCut
	return err
}

// detail returns a run.
func (s *Site) detail(ctx context.Context, id string) (history.RunDetail, error) {
	d, err := s.o.History.RunDetail(ctx, id)
	if err != nil {
		return d, fmt.Errorf("reading run %.60s: %w", id, err)
	}
	return d, nil
}

func runBodyOf(d *history.RunDetail, c clock) runBody {
	row := &d.Row
	b := runBody{
		ID: row.ID, Job: row.Job, Cluster: row.Cluster, Mark: markAt(row, c.now), Due: c.moment(row.Due), Started: c.moment(row.StartedAt),
		Ended: c.moment(row.EndedAt), Trigger: triggerWords(row.Trigger), Worker: row.Worker, Attempts: row.Attempts, Version: row.Version,
		Env: strings.Join(d.Run.EnvNames, ", "), Params: admin.PairsText(d.Run.Params), TimerKey: d.Run.TimerKey,
	}
	last, _ := d.Run.Last()
	if toneOf(row.State) != good {
		b.Why = run.Why(d.Run.Reason, last.Outcome)
	}
	b.Remedy = admin.RemedyOf(row.State, d.Run.Reason)
	if w := row.Wait; w != nil {
		b.Wait, b.Until = capital(w.Text)+".", c.moment(w.Until)
		b.Busy = w.Until.IsZero() && !w.Unknown() && w.For != run.WaitNeeds && w.For != run.WaitEarlierRun && !run.Reason(row.Reason).AwaitsTurn()
	}
	if b.Running = row.State == run.StateStarted && row.Wait == nil; b.Running {
		b.Took = lasting(max(0, c.now.Sub(row.StartedAt)))
	} else if row.Duration > 0 {
		b.Took = lasting(row.Duration)
	}
	var written int64
	for _, a := range d.Run.Attempts {
		if late, ok := d.Run.LatenessOf(a); ok && b.Late == "" {
			b.Late = lateness(late)
		}
		if a.Outcome != nil {
			written += a.Outcome.OutputBytes
		}
	}
	if o := last.Outcome; o != nil {
		b.Exit, b.HasStatus = o.Exit(), o.Status != ""
		if o.CPUTime > 0 {
			b.CPU = lasting(o.CPUTime)
		}
		if o.PeakMemoryBytes > 0 {
			b.Memory = size(o.PeakMemoryBytes)
		}
		sizeUnknown := o.State == run.StateLost && written == 0
		if !sizeUnknown {
			b.Output = size(written)
		}
	}
	if len(d.Run.Attempts) > 1 {
		b.Tries = tries(&d.Run, c)
	}
	return b
}

func lateness(d time.Duration) string { return admin.LatenessText(d, lasting) }

// triesWidth is the width of a drawn attempt, and tryLeast that of its smallest
// part.
const triesWidth, tryLeast = 1000, 6

// tries draws when each attempt waited and when it ran.
func tries(r *ledger.Run, c clock) []try {
	end := c.now
	if r.Ended() {
		end = r.EndedAt
	}
	place := func(at time.Time) int {
		return int(triesWidth * min(1, max(0, at.Sub(r.Due).Seconds()/max(0.001, end.Sub(r.Due).Seconds()))))
	}
	var all []try
	waited := r.Due
	for i := range r.Attempts {
		a := &r.Attempts[i]
		t := try{Number: a.Number, Mark: markOf(a.State), Started: c.moment(a.StartedAt), Worker: a.Worker}
		began, ended := a.StartedAt, end
		if o := a.Outcome; o != nil && !o.EndedAt.IsZero() {
			ended, t.Why = o.EndedAt, run.Ending(o)
			t.Took = lasting(o.EndedAt.Sub(o.StartedAt))
		}
		if began.IsZero() {
			began = ended
		}
		from, at, to := place(waited), place(began), place(ended)
		at = min(at, triesWidth-tryLeast)
		t.Bars = []bar{{X: from, W: max(0, at-from), H: 12, Class: "idle"}}
		if !a.StartedAt.IsZero() {
			t.Bars = append(t.Bars, bar{X: at, W: max(tryLeast, to-at), H: 12, Class: string(t.Mark.Tone)})
		}
		all, waited = append(all, t), ended
	}
	return all
}

// steps returns the timeline of a run, which includes the steps of its needs.
func steps(r *ledger.Run, needs []step, c clock) []step {
	var all []step
	for _, s := range admin.Timeline(r, lasting) {
		all = append(all, step{At: c.moment(s.At), Tone: stepTone(s), Word: s.Title, Note: s.Detail})
		if s.Event == "" { // at the same instant, the needs follow the due time
			all = append(all, needs...)
		}
	}
	slices.SortStableFunc(all, func(a, b step) int { return a.At.At.Compare(b.At.At) })
	for i := range all {
		all[i].Offset = offset(all[i].At.At.Sub(r.Due))
	}
	return all
}

// offset formats a time relative to the due time.
func offset(d time.Duration) string {
	switch {
	case d > -time.Millisecond && d < time.Millisecond:
		return "±0"
	case d < 0:
		return lasting(d)
	}
	return "+" + lasting(d)
}

func stepTone(s admin.Step) tone {
	switch s.Event {
	case run.EventEnqueued, run.EventClaimed:
		return wait
	case run.EventStarting:
		return busy
	case run.EventFinished, run.EventEnded:
		return toneOf(s.State)
	case run.EventLost, run.EventLate:
		return bad
	case run.EventRetrying, run.EventReturned, run.EventDropped, run.EventWithdrawn, run.EventRecalling, run.EventDeferred:
		return late
	case run.EventMarked:
		return good
	case run.EventSkipped, run.EventDiscarded, run.EventSignal, run.EventBackfill:
	}
	return none
}
