package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/admin/states"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/core/health"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/recovery"
)

// PassiveCmd is "belfry passive".
type PassiveCmd struct {
	cmdutil.Connection
	Mark string `arg:"" optional:"" enum:"on,off,show" default:"show" help:"on, off or show."`
	Yes  bool   `short:"y" help:"With off, do not ask for confirmation, even if job state in a mirror copy or an unfinished move would be lost."`
}

func (PassiveCmd) Help() string {
	return "Use this if you have a second Kafka for emergencies. When you mark a Kafka passive, its running schedulers exit within seconds, and those that start later wait. " +
		"Runs that were already sent to workers may still start for up to 35 s (the scheduler's --lead). " +
		"Each Kafka has its own mark, and nothing checks that only one of them is active. " +
		"The mark does not transfer any state; \"belfry move\" and \"belfry recover\" do.\n\n" +
		"Examples:\n\n    belfry passive on\n    belfry passive off"
}

// Run sets or shows the mark.
func (c *PassiveCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	k, err := c.Dial(ctx, s)
	if err != nil {
		return err
	}
	defer k.Close()
	passive := c.Mark == "on"
	switch c.Mark {
	case "on":
		if err = k.Admin.SetPassive(ctx, true); err == nil {
			defer noteWhatStays(ctx, s, k)
		}
	case "off":
		if err := c.approveOff(ctx, s, k); err != nil {
			return err
		}
		err = recovery.Activate(ctx, &k.Topics, s.Warn)
	default:
		passive, err = k.Admin.Passive(ctx)
	}
	if err != nil {
		return err
	}
	if passive {
		s.Printf("passive: jobs are not scheduled on this Kafka\n")
	} else {
		s.Printf("active: jobs are scheduled on this Kafka\n")
	}
	return nil
}

// approveOff says what removing the mark would lose, and asks on a terminal.
func (c *PassiveCmd) approveOff(ctx context.Context, s *cmdutil.Session, k *cmdutil.Connected) error {
	passive, err := topics.ReadStandby(ctx, &k.Topics)
	switch {
	case err != nil:
		s.Warn("it is not known whether a copy has pauses and timers that this would lose: " + err.Error())
	case passive == nil:
		return nil
	case passive.Move != nil && !passive.Move.Done:
		s.Warn("the move to " + passive.Move.To + ` is not complete, so the jobs could run on both Kafkas; run the same "belfry move" again instead`)
	case passive.Copy != nil:
		mirror := &scan.Topics{Kafka: k.Kafka, Client: k.Client, Names: topic.Names{Prefix: passive.Copy.Prefix}}
		s.Warn(fmt.Sprintf("this would lose what the copy %s* has: %s. Paused jobs would run, and you cannot recover into a Kafka that has jobs. To keep it all, run instead: %s",
			passive.Copy.Prefix, cmp.Or(describeState(ctx, mirror), "its run history"), passive.RecoverCommand()))
	default:
		s.Note(`if your jobs have run on another Kafka, this does not copy their pauses or timers. To bring them here, run "belfry move" or "belfry recover" before you apply any jobs`)
		return nil
	}
	if c.Yes || !s.CanAsk() {
		return nil
	}
	if ok, err := s.Confirm(ctx, "Remove the mark anyway?", false); ok || err != nil {
		return err
	}
	return errors.New("nothing was done")
}

// noteWhatStays warns of the state that applying the job files on another Kafka would lose.
func noteWhatStays(ctx context.Context, s *cmdutil.Session, k *cmdutil.Connected) {
	if what := describeState(ctx, &k.Topics); what != "" {
		s.Note(`the state of the jobs stays on this Kafka: %s. To transfer it to another, use "belfry move --from-brokers THIS --brokers OTHER"`, what)
	}
}

// describeState lists what topics have beyond the definitions. It returns "" if they have no jobs.
func describeState(ctx context.Context, t *scan.Topics) string {
	var stored states.Set
	_, err := t.Admin().Shards(ctx)
	if err == nil {
		stored, err = states.Read(ctx, t, "")
	}
	switch {
	case err != nil && !errors.Is(err, topicadmin.ErrNoTopics):
		return "pauses, timers, locks, unfinished runs and the run history"
	case len(stored.Jobs) == 0:
		return ""
	}
	var paused, timers, runs int
	for _, st := range stored.Jobs {
		timers += st.Timers.Count()
		runs += len(health.Unfinished(&st))
		if st.Paused {
			paused++
		}
	}
	return strings.Join([]string{
		cmdutil.Counted(paused, "paused job"), cmdutil.Counted(timers, "pending timer"), cmdutil.Counted(len(stored.Locks), "held lock"), cmdutil.Counted(runs, "unfinished run"),
	}, ", ") + " and the run history"
}
