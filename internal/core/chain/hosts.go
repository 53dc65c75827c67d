package chain

import (
	"maps"
	"slices"
	"time"

	"github.com/belfry-cron/belfry/internal/core/ledger"
	"github.com/belfry-cron/belfry/internal/core/run"
)

// maxHostWarnings is for how many different sets of hosts a plan names the due times of a job.
const maxHostWarnings = 10

// hostsLeft returns the present hosts of a job on which a due time has yet to succeed.
func (f *Facts) hostsLeft(name string, due time.Time) ledger.HostsLeft {
	if f.Graph.Job(name).Each == "" || f.resultsOf(name).byDue[due].run == nil {
		return ledger.HostsLeft{}
	}
	return f.Ledger.HostsLeft(name, due).Among(f.States[name].Roster.Expected())
}

// lacksHosts reports whether a due time that counts as a success has hosts left, which nothing is about to run.
func (f *Facts) lacksHosts(name string, due time.Time) bool {
	left, rs := f.hostsLeft(name, due), f.resultsOf(name)
	return len(left.ToRepeat()) > 0 && !left.Unfinished && rs.byDue[due].run.Marked == nil && !within(rs.coming, due)
}

// limitHosts limits a backfill that repairs due times to the hosts that are left, and says which. It
// returns the due times that have something to run.
func (p *planner) limitHosts(r *run.Request, due []time.Time) (kept []time.Time, err error) {
	if p.Graph.Job(r.Job).Each == "" {
		return due, nil
	}
	var previous []string
	byHosts := map[string][]time.Time{}
	for _, at := range due {
		hosts, limited, err := p.hostsToRepeat(r.Job, at)
		switch {
		case err != nil:
			return nil, err
		case !limited:
			kept, previous = append(kept, at), nil
			continue
		case len(hosts) == 0:
			byHosts[""] = append(byHosts[""], at)
			continue
		case slices.Equal(hosts, previous):
			r.Known[len(r.Known)-1].To = at
		default:
			r.Known = append(r.Known, run.Known{Job: r.Job, Range: run.Range{From: at, To: at}, Hosts: hosts})
		}
		list := ledger.HostList(hosts)
		kept, previous, byHosts[list] = append(kept, at), hosts, append(byHosts[list], at)
	}
	p.warnOfHosts(r.Job, byHosts)
	if down := p.States[r.Job].Roster.Down(); len(down) > 0 && len(kept) > 0 {
		p.warn("%s has hosts that are down, and a due time waits only a minute for them: %s", r.Job, ledger.HostList(down))
	}
	return kept, nil
}

// hostsToRepeat returns the hosts on which a due time of a job with each is run again. limited is false if it runs on all of them.
func (p *planner) hostsToRepeat(name string, at time.Time) (hosts []string, limited bool, err error) {
	was, left := p.resultOf(name, at), p.hostsLeft(name, at)
	repeatsFailure := p.Downstream && p.first(name) && was.state == Failed
	repairs := p.Kind == Repair || p.OnlyMissed || repeatsFailure
	if !repairs {
		return nil, false, nil
	}
	forgottenFailure := was.state == Failed && was.run == nil
	if left.Unknown || forgottenFailure {
		return nil, false, problem("from", "the history no longer shows on which hosts "+p.describe(name, []time.Time{at})+" has succeeded",
			"choose a later time; a plain backfill runs it on all hosts")
	}
	hosts = left.ToRepeat()
	if p.Kind == Backfill && p.OnlyMissed {
		hosts = slices.Sorted(slices.Values(slices.Concat(left.Failed, left.Missed)))
	}
	// A chain has taken the success back, and its own run has not come as far as the hosts.
	takenBack := len(hosts) == 0 && was.chained && was.state != Succeeded && !was.run.IsParent()
	return hosts, left.FannedOut && !takenBack, nil
}

// hasNoHostLeft reports whether limitHosts leaves a due time out.
func (p *planner) hasNoHostLeft(name string, at time.Time) bool {
	if p.Graph.Job(name).Each == "" {
		return false
	}
	hosts, limited, _ := p.hostsToRepeat(name, at) // limitHosts returns the error
	return limited && len(hosts) == 0
}

func (p *planner) warnOfHosts(name string, byHosts map[string][]time.Time) {
	for i, list := range slices.Sorted(maps.Keys(byHosts)) {
		switch {
		case i == maxHostWarnings:
			p.warn("further due times of %s also run only on the hosts that are left", name)
			return
		case list == "":
			p.warn(`%s is left out, because it has succeeded on all current hosts. Use "belfry mark-succeeded" to close it`, p.describe(name, byHosts[list]))
		default:
			p.warn("%s runs only on %s", p.describe(name, byHosts[list]), list)
		}
	}
}

// warnOfMissedHosts names the due times that have not failed, and yet have not run on all hosts.
func (r *repairer) warnOfMissedHosts(name string) {
	var due []time.Time
	for at := range r.resultsOf(name).byDue {
		if !at.Before(r.From) && r.resultOf(name, at).state != Failed && !r.planned[name][at] && r.lacksHosts(name, at) && r.isDue(name, at) {
			due = append(due, at)
		}
	}
	if slices.SortFunc(due, time.Time.Compare); len(due) > 0 {
		backfill := backfillOf(name, due)
		backfill.OnlyMissed = true
		r.warn("%s has not failed, but has not run on all hosts%s", r.describe(name, due), r.advise(backfill, name, due[0], "runs it on the others"))
	}
}
