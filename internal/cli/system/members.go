package system

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// MembersCmd is "belfry members".
type MembersCmd struct {
	cmdutil.BackendFlags
	cmdutil.OutputFlag
	All bool `short:"a" help:"Include schedulers and workers that are gone."`
}

func (MembersCmd) Help() string {
	return "Lists the schedulers and workers, and says which workers are full. " +
		"With -o json, \"held\" and \"started\" list the runs of each worker as ID:fence. The fence is a number that grows each time a run is sent to a worker.\n\n" +
		"Examples:\n\n    belfry members\n    belfry members --all -o json"
}

// Run lists members.
func (c *MembersCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Open(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	a, err := k.Reader.Members(ctx, members.Filter{All: c.All, Runs: c.Output == "json", Listen: true})
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(a)
	}
	t := render.NewTable("MEMBER", "ROLE", "STATUS", "CLUSTER", "SHARDS", "SLOTS", "RETRY SLOTS", "HEAVY SLOTS", "HOLDS", "BEAT", "HOST", "VERSION", "ZONES",
		"CALL SLOTS", "EXECUTORS…", "LABELS…")
	t.Minor("HOST", "LABELS", "CALL SLOTS", "HOLDS", "CLUSTER")
	t.WideOnly("SHARDS", "RETRY SLOTS", "HEAVY SLOTS", "BEAT", "VERSION", "ZONES", "EXECUTORS")
	t.Rename("BEAT", "HEARTBEAT")
	t.Rename("HOLDS", "RUNS")
	for _, m := range a.Members {
		t.Add(m.ID, string(m.Role), string(m.Status), render.OrDash(m.Cluster), render.OrDash(numbers(m.Shards)),
			render.Wording{Piped: slots(m.Role, m.Runs), Shown: shownLoad(&m)}, otherSlots(&m, m.Retries), otherSlots(&m, m.Heavy), holds(&m), render.Span(time.Since(m.HeardAt()))+" ago", render.OrDash(m.Host), render.OrDash(m.Version), render.OrDash(m.Zones),
			otherSlots(&m, m.Calls), render.OrDash(m.ExecutorList()), render.OrDash(string(member.NewSelector(m.Labels))))
	}
	if err := s.Table(t, "no schedulers or workers are running. Start \"belfry scheduler\" and \"belfry worker\""); err != nil {
		return err
	}
	for i := range a.Members {
		if m := &a.Members[i]; members.Full(m) {
			s.Note("all slots of %[1]s are busy. List its runs with \"belfry runs --worker %[1]s --state running\"", m.ID)
		} else if m.Stopping {
			s.Note("%s is stopping, and is waiting for %s to finish", m.ID, cmdutil.Counted(m.Running(), "run"))
		}
	}
	for _, f := range diagnosis.WrongClocks(&a) {
		s.Note("%s", f.Problem)
	}
	for _, d := range a.Drained {
		s.Note("%s. To let it start runs again, use \"%s\"", d.Text(), member.UndrainCommand(d.Worker))
	}
	for _, c := range a.Closed {
		s.Note("scheduler %s cannot dispatch the runs of cluster %s, so they are waiting: %s", c.By, c.Cluster, c.Why)
	}
	if len(a.Unowned) > 0 {
		if waiting := cmdutil.WaitingSchedulers(ctx, k); len(waiting) > 0 {
			s.Note("this Kafka is marked passive (see \"belfry status\"), so these schedulers are idle and not listed: %s", strings.Join(waiting, ", "))
		}
		s.Note("some jobs do not run, because no scheduler is responsible for them (shards: %s). If this lasts, run \"belfry status\" to find the cause", numbers(a.Unowned))
	}
	if len(a.Zones) > 1 {
		s.Note("schedulers and workers use different time zone data (%s), so they may disagree about due times. Use the same release or the same --zones everywhere", strings.Join(a.Zones, " and "))
	}
	return nil
}

func slots(r member.Role, s member.Slots) string {
	if r != member.RoleWorker || s.Total == 0 {
		return "-"
	}
	return fmt.Sprintf("%d of %d free", s.Free, s.Total)
}

// shownLoad says how busy a member is. That is not known of one that is not live, whose last heartbeat may be that of a
// drain that has since ended.
func shownLoad(m *member.Listed) string {
	if m.Status != member.StatusLive && !m.Drained {
		return "-"
	}
	return render.OrDash(members.Load(&m.Heartbeat))
}

// otherSlots returns the cell for a worker's retry, heavy or call slots. A worker that is drained or
// stopping reports them as taken, although they may be idle.
func otherSlots(m *member.Listed, s member.Slots) render.Wording {
	text := slots(m.Role, s)
	closed := m.Drained || m.Stopping
	if closed && s.Total > 0 {
		return render.Wording{Piped: text, Shown: members.Load(&m.Heartbeat)}
	}
	return render.Wording{Piped: text, Shown: text}
}

func holds(m *member.Listed) any {
	if m.Role != member.RoleWorker {
		return "-"
	}
	counts := fmt.Sprintf("%d running, %d", m.Running(), m.Staged())
	return render.Wording{Piped: counts + " staged", Shown: counts + " not started"}
}

// numbers formats 0,1,2,3,7 as 0-3,7.
func numbers(ns []int32) string {
	ns = slices.Sorted(slices.Values(ns))
	var parts []string
	for i := 0; i < len(ns); {
		j := i
		for j+1 < len(ns) && ns[j+1] == ns[j]+1 {
			j++
		}
		if j > i {
			parts = append(parts, fmt.Sprintf("%d-%d", ns[i], ns[j]))
		} else {
			parts = append(parts, fmt.Sprint(ns[i]))
		}
		i = j + 1
	}
	return strings.Join(parts, ",")
}
