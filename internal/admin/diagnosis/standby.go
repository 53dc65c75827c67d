package diagnosis

import (
	"fmt"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// maxCopyLag is the age of its last record from which a copy counts as stopped. Members write twice a second.
const maxCopyLag = 30 * time.Second

// Standby describes a Kafka that is marked passive.
type Standby struct {
	// Move is the one with which its jobs have left, and Copy that of the Kafka in use. Each may be nil.
	Move *topicadmin.MoveRecord
	Copy *Copy
	// Schedulers are those that wait for the end of the mark.
	Schedulers []string
	// Flags point a command at this Kafka.
	Flags string
}

// Copy is what a mirror has copied of an installation.
type Copy struct {
	Prefix string
	// End is when its last record was written, and Clusters had workers then.
	End      time.Time
	Clusters []string
}

// Flags returns the flags that point a printed command at one installation. With two
// Kafkas, the user's own settings may name the other one.
func Flags(brokers []string, prefix string) string {
	flags := "--brokers " + strings.Join(brokers, ",")
	if prefix != topic.DefaultPrefix {
		flags += " --prefix=" + prefix
	}
	return flags
}

// RecoverCommand returns the command that makes a working installation from the
// mirror's copy on this Kafka. s.Copy must not be nil.
func (s *Standby) RecoverCommand() string {
	return "belfry recover --from-prefix " + s.Copy.Prefix + " " + s.Flags
}

// ExplainsMark reports whether this Kafka is passive and the caller may see the details. Check then replaces
// Kafka's plain finding about the passive mark with one about the standby or the move.
func (f *Facts) ExplainsMark() bool {
	return f.Standby != nil && !f.Limited
}

// StandbyReady returns the headline for a passive Kafka that could take over now, with the lag of
// its copy and the command for that. In any other case it returns "".
func (f *Facts) StandbyReady() string {
	if !f.ExplainsMark() || f.MembersUnknown || len(checkStandby(f)) > 0 {
		return ""
	}
	return fmt.Sprintf("This standby is ready, and its copy lags by %s. If the first Kafka is lost, %s", f.copyLag(), f.howToRecover())
}

// copyLag returns the age of the last record that the mirror has copied to this standby, in whole seconds.
func (f *Facts) copyLag() time.Duration {
	return max(f.Now.Sub(f.Standby.Copy.End), 0).Round(time.Second)
}

// howToRecover returns the end of a sentence that says how this standby takes over when the first Kafka is lost.
func (f *Facts) howToRecover() string {
	return "stop its schedulers and workers, and run: " + f.Standby.RecoverCommand()
}

// checkStandby returns what keeps a passive Kafka from taking over: an unfinished move, a missing or lagging
// copy, or missing schedulers and workers. It returns nil for an active Kafka.
func checkStandby(f *Facts) (all []problem) {
	switch s := f.Standby; {
	case !f.ExplainsMark():
		return nil
	case s.Move == nil && s.Copy == nil:
		mark := topicadmin.PassiveFinding(s.Flags)
		return []problem{{mark.Problem, mark.Remedy}}
	case s.Move != nil && !s.Move.Done:
		return []problem{{
			"this Kafka is marked passive for a move to " + s.Move.To + " that is not complete, so the jobs may not be running anywhere",
			`if the move is no longer running, run the same "belfry move" again`,
		}}
	case s.Copy == nil:
		return []problem{{
			"this Kafka is marked passive, because the jobs have moved to " + s.Move.To,
			`connect to that Kafka with --brokers and --prefix. To bring the jobs back here instead, use "belfry move", or "belfry recover" if it is lost; see docs/operating/recovery.md`,
		}}
	case f.copyLag() > maxCopyLag:
		all = append(all, problem{
			fmt.Sprintf("this Kafka is a passive standby, and its copy %s* lags by %s", s.Copy.Prefix, f.copyLag()),
			"if the first Kafka works, check MirrorMaker. If it is lost, " + f.howToRecover(),
		})
	}
	return append(all, checkMissingOnStandby(f)...)
}

// checkMissingOnStandby returns a problem if no scheduler waits on the standby, and one for each cluster that has
// workers on the first Kafka and none here. Jobs could not run after a recovery.
func checkMissingOnStandby(f *Facts) (all []problem) {
	s := f.Standby
	if len(s.Schedulers) == 0 {
		what := fmt.Sprintf(`no scheduler waits on this standby, whose copy lags by %s; "belfry recover" would need one`, f.copyLag())
		all = append(all, problem{what, "belfry scheduler " + s.Flags})
	}
	workers := f.workers()
	for _, cluster := range s.Copy.Clusters {
		if !f.MembersUnknown && len(workers[cluster]) == 0 {
			all = append(all, problem{"this standby has no worker of " + cluster, "belfry worker --cluster " + cluster + " " + s.Flags})
		}
	}
	return all
}
