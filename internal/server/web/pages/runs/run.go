package runs

import (
	"cmp"
	"context"
	"net/http"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/jobfile"
	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/server/history"
	"github.com/belfry-cron/belfry/internal/server/web/charts"
	"github.com/belfry-cron/belfry/internal/server/web/forms"
	"github.com/belfry-cron/belfry/internal/server/web/site"
	"github.com/belfry-cron/belfry/internal/server/web/summary"
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// runBody is the page of a run.
type runBody struct {
	ID       run.ID
	Job      string
	Cluster  string
	Mark     view.Mark
	Why      string
	Remedy   string
	Due      view.Moment
	Started  view.Moment
	Ended    view.Moment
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

	Requested bool        // the history does not have the run yet
	Wait      string      // what it waits for, as a sentence
	Until     view.Moment // the end of the wait, if it is known
	Busy      bool        // the members page says more about the wait
	Running   bool

	DoubleStart string // empty unless an attempt may have started twice

	Action    string // empty for a plain command
	HasStatus bool   // Exit is a status, such as HTTP 503
	Params    string
	TimerKey  string
	RunForm   string // the address of the form for a new run, if the job has parameters

	Chain   summary.ChainNote
	Graph   string // its address, if the job has needs or dependants
	Outputs string
	Marked  *markedRow
	Marks   bool // it can be marked as succeeded

	Parent run.ID
	Hosts  []summary.Run // its children

	Tries    []try // if there were several
	Steps    []step
	StepsCut int

	Log           []logLine
	Follows       bool // more may come
	LogWanted     bool // there is output, or there may be
	DeletesOutput bool
	Deleted       bool // its output

	TraceID string
	Text    string // of the definition it ran by
	Cancels bool
	Again   bool
	Rerun   *summary.Rerun // nil unless it failed, or a failed run holds it up
	Replay  bool
	// RequeuedAs is the run that repeats it. Closed says that running it again needs a confirmation.
	RequeuedAs        run.ID
	Closed, Discarded bool
	Orphaned          bool // its job was deleted, and another has the name
	Unsigned          bool // the job is signed, and the definition of a replay is not
}

// markedRow says who marked a run as succeeded.
type markedRow struct {
	At view.Moment
	By string
}

// try is an attempt, drawn on the time from the due time to the end.
type try struct {
	Number  int
	Bars    []charts.Bar
	Mark    view.Mark
	Why     string
	Started view.Moment
	Took    string
	Worker  string
}

// step is a point on the timeline of a run.
type step struct {
	At     view.Moment
	Offset string // from the due time
	Tone   view.Tone
	Word   string
	Note   string
	Href   string // of the upstream run that it is about
}

// Run shows a run with its output.
func (s Pages) Run(ctx context.Context, r *http.Request, rd site.Reader) (site.Frame, error) {
	d, err := s.RunDetail(ctx, r.PathValue("id"))
	if err != nil {
		return s.requestedRun(ctx, r, err)
	}
	b := runBodyOf(&d, rd.Clock)
	b.DoubleStart = runs.DoubleStart(&d.Run)
	if d.Definition != nil {
		b.Text = jobfile.YAML(rd.Shown(d.Definition.Job.Job))
		b.Action = jobs.ActionText(&d.Definition.Job.Job.Action)
		rd = rd.On(&d.Definition.Job.Job)
	}
	if s.Installation != "" {
		b.TraceID = d.Row.ID.TraceID(s.Installation).String()
	}
	operates := s.Writer != nil && rd.Operates() && rd.OperatesJob(d.Row.Job)
	b.Cancels = operates && !d.Run.Ended()
	b.Again = operates
	b.DeletesOutput = operates && d.Run.Ended() && !d.Row.StartedAt.IsZero()
	b.Replay = operates && d.Run.Ended() && d.Definition != nil
	if err := s.addNeeds(ctx, rd, &d.Run, &b); err != nil {
		return site.Frame{}, err
	}
	s.addHosts(&d, rd, &b)
	if err := s.addRepeat(ctx, &d.Run, &b); err != nil {
		return site.Frame{}, err
	}
	if d.Row.Orphaned {
		b.Orphaned, b.Remedy = true, ""
		b.Rerun, b.Replay, b.Marks, b.Closed = nil, false, false, false
	}
	if operates {
		row, _ := s.History.JobRow(ctx, d.Row.Job, rd.Clock.Now) // zero if the job was deleted
		b.Cancels = b.Cancels || row.LostCommands.Has(d.Row.ID)
		b.Unsigned = b.Replay && d.Definition.Job.Job.Signature == "" && row.Job.Job.Signature != ""
		if len(row.Job.Job.Params) > 0 {
			b.RunForm = view.RunFormPath(d.Row.Job, d.Run.Params)
		}
	}
	b.addLog(&d, s.Ingester != nil, rd.Clock.Now)
	live := "run=" + string(d.Row.ID)
	if d.Run.IsParent() || d.Row.State == run.StateDead { // its children change, or another run repeats it
		live = "job=" + d.Row.Job
	}
	return site.Frame{Page: "run", Title: d.Row.Job + " " + rd.Clock.Short(d.Row.Due), Nav: "/runs", Live: live, Body: b}, nil
}

// addLog adds the end of the output, or has the page follow it if more may arrive and the server is live.
func (b *runBody) addLog(d *history.RunDetail, live bool, now time.Time) {
	end := endOfTail(&d.Tail)
	b.Follows = live && end.Awaited(&d.Run, now)
	b.Deleted = len(d.Tail.Chunks) > 0 && auditlog.IsPlaceholder(&d.Tail.Chunks[0])
	if !b.Follows && len(d.Tail.Chunks) > 0 {
		b.Log = append(renderTail(d.Tail), missingLines(end, &d.Run)...)
	}
	b.LogWanted = b.Follows || len(b.Log) > 0
	if over := max(0, len(b.Log)-LogPageLines); over > 0 || d.Tail.Before > 0 {
		b.Log = slices.Insert(b.Log[over:], 0, earlierLine())
	}
}

// addNeeds adds what the page says about the jobs up and down the chain, and the timeline.
func (s Pages) addNeeds(ctx context.Context, rd site.Reader, r *ledger.Run, b *runBody) error {
	links, err := s.Links(ctx)
	if err != nil {
		return err
	}
	needed := len(links.Graph.Dependants(r.Job)) > 0
	if links.Graph.Job(r.Job) != nil && (needed || len(links.Graph.Needs(r.Job)) > 0) {
		b.Graph = view.GraphPath(r.Job, r.Due)
	}
	mayBeNeeded := needed || !rd.Who.Scope.Whole() // by hidden jobs
	b.Marks = b.Again && mayBeNeeded && r.Ended() && r.State != run.StateSucceeded && r.Marked == nil
	if b.Outputs = phrase.Pairs(r.Outputs()); r.Marked != nil {
		b.Marked = &markedRow{rd.Clock.Moment(r.Marked.At), r.Marked.By}
	}
	if b.Chain, err = summary.ChainOf(ctx, s.Env, r, rd); err != nil {
		return err
	}
	if b.Again && r.State == run.StateDead {
		if b.Rerun, err = s.rerunOfFailed(ctx, r, links.Graph.Dependants(r.Job)); err != nil {
			return err
		}
	} else if b.Again {
		b.Rerun = b.Chain.Rerun
	}
	needs, err := s.needSteps(ctx, r, links.Graph.Job(r.Job), rd.Clock)
	b.Steps, b.StepsCut = steps(r, needs, rd.Clock), r.NotesCut
	return err
}

func runBodyOf(d *history.RunDetail, c view.Clock) runBody {
	row := &d.Row
	b := runBody{
		ID: row.ID, Job: row.Job, Cluster: row.Cluster, Mark: view.MarkAt(row, c.Now), Due: c.Moment(row.Due), Started: c.Moment(row.StartedAt),
		Ended: c.Moment(row.EndedAt), Trigger: view.TriggerWords(row.Trigger), Worker: row.Worker, Attempts: row.Attempts, Version: row.Version,
		Env: strings.Join(d.Run.EnvNames, ", "), Params: phrase.Pairs(d.Run.Params), TimerKey: d.Run.TimerKey,
	}
	last, _ := d.Run.Last()
	if view.ToneOf(row.State) != view.Good || last.Outcome.IsRemarkable() {
		b.Why = run.Why(d.Run.Reason, last.Outcome)
	}
	b.Remedy = explain.RemedyOf(row.State, d.Run.Reason)
	if w := row.Wait; w != nil {
		b.Wait, b.Until = view.Capital(w.Text)+".", c.Moment(w.Until)
		b.Busy = w.Until.IsZero() && !w.Unknown() && w.For != run.WaitNeeds && w.For != run.WaitEarlierRun && !run.Reason(row.Reason).AwaitsTurn()
	}
	b.Running = row.State == run.StateStarted && row.Wait == nil
	if row.Duration > 0 {
		b.Took = view.Lasting(row.Duration)
	}
	var written int64
	for _, a := range d.Run.Attempts {
		if late, ok := d.Run.LatenessOf(a); ok && b.Late == "" {
			b.Late = view.Lateness(late)
		}
		if a.Outcome != nil {
			written += a.Outcome.OutputBytes
		}
	}
	if o := last.Outcome; o != nil {
		b.Exit, b.HasStatus = o.Exit(), o.Status != ""
		if o.CPUTime > 0 {
			b.CPU = view.Lasting(o.CPUTime)
		}
		if o.PeakMemoryBytes > 0 {
			b.Memory = view.Size(o.PeakMemoryBytes)
		}
		sizeUnknown := o.State == run.StateLost && written == 0
		if !sizeUnknown {
			b.Output = view.Size(written)
		}
	}
	if len(d.Run.Attempts) > 1 {
		b.Tries = tries(&d.Run, c)
	}
	return b
}

// triesWidth is the width of a drawn attempt, and tryLeast that of its smallest
// part.
const triesWidth, tryLeast = 1000, 6

// tries draws when each attempt waited and when it ran.
func tries(r *ledger.Run, c view.Clock) []try {
	end := c.Now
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
		t := try{Number: a.Number, Mark: view.MarkOf(a.State), Started: c.Moment(a.StartedAt), Worker: a.Worker}
		began, ended := a.StartedAt, end
		if o := a.Outcome; o != nil && !o.EndedAt.IsZero() {
			ended, t.Why = o.EndedAt, run.Ending(o)
			t.Took = view.Lasting(o.Duration())
		}
		if began.IsZero() {
			began = ended
		}
		from, at, to := place(waited), place(began), place(ended)
		at = min(at, triesWidth-tryLeast)
		t.Bars = []charts.Bar{{X: from, W: max(0, at-from), H: 12, Class: "idle"}}
		if !a.StartedAt.IsZero() {
			t.Bars = append(t.Bars, charts.Bar{X: at, W: max(tryLeast, to-at), H: 12, Class: string(t.Mark.Tone)})
		}
		all, waited = append(all, t), ended
	}
	return all
}

// steps returns the timeline of a run, which includes the steps of its needs.
func steps(r *ledger.Run, needs []step, c view.Clock) []step {
	var all []step
	for _, s := range explain.Timeline(r, view.Lasting) {
		all = append(all, step{At: c.Moment(s.At), Tone: stepTone(s), Word: s.Title, Note: s.Detail})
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
		return view.Lasting(d)
	}
	return "+" + view.Lasting(d)
}

func stepTone(s explain.Step) view.Tone {
	switch s.Event {
	case run.EventEnqueued, run.EventClaimed:
		return view.Wait
	case run.EventStarting:
		return view.Busy
	case run.EventFinished, run.EventEnded:
		return view.ToneOf(s.State)
	case run.EventLost, run.EventLate:
		return view.Bad
	case run.EventRetrying, run.EventReturned, run.EventDropped, run.EventWithdrawn, run.EventRecalling, run.EventDeferred:
		return view.Late
	case run.EventMarked:
		return view.Good
	case run.EventSkipped, run.EventDiscarded, run.EventClockSetBack, run.EventSignal, run.EventBackfill:
	}
	return view.Neutral
}

// addHosts adds what the page of a parent or a child says about hosts.
func (s Pages) addHosts(d *history.RunDetail, rd site.Reader, b *runBody) {
	if b.Parent, b.Hosts = d.Run.Parent, summary.Runs(s.Env, d.Hosts, rd); d.Run.IsChild() {
		b.Rerun, b.Replay, b.Marks = nil, false, false // they are for all hosts, on the parent's page
	}
	if !d.Run.IsParent() {
		return
	}
	b.Worker, b.Why = runs.HostsText(d.Row.Hosts), cmp.Or(b.Why, run.Words(d.Run.Reason))
	if b.Again && d.Run.Ended() && d.Run.Reason != "" && (b.Rerun == nil || b.Rerun.Action != forms.RerunDownstream) {
		b.Rerun = &summary.Rerun{Run: d.Run.ID, Action: forms.RequeueDead, Label: "Run on the remaining hosts", Title: "Runs the same due time on the hosts that failed, or else on those that missed it."}
	}
}
