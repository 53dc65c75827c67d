package mutate

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// ErrOldMembers is wrapped, with an *admin.InvalidError, by the error about jobs that live
// members cannot read.
var ErrOldMembers = errors.New("older schedulers or workers are running")

// maxNamed is how many members, and how many jobs, such an error names.
const maxNamed = 20

type oldMembersError struct{ *admin.InvalidError }

func (e oldMembersError) Unwrap() []error { return []error{e.InvalidError, ErrOldMembers} }

// refuseUnreadable returns an error if a live member cannot read a job that the changes write. An
// older scheduler would go on with the job's previous definition, and an older worker would make
// dead letters of its runs.
func (s *Mutator) refuseUnreadable(ctx context.Context, changes []admin.Change) error {
	why, err := s.unreadable(ctx, changes)
	if err != nil || len(why) == 0 {
		return err
	}
	invalid := &admin.InvalidError{}
	for i := range changes {
		if name := changes[i].Name; why[name] != "" && len(invalid.Problems) < maxNamed {
			invalid.Problems = append(invalid.Problems, job.Problem{Message: "job " + name + " " + why[name]})
		}
	}
	if more := len(why) - len(invalid.Problems); more > 0 {
		invalid.Problems = append(invalid.Problems, job.Problem{Message: fmt.Sprintf("and so do %d more jobs", more)})
	}
	return oldMembersError{invalid}
}

// unreadable says, by job name, which members must be upgraded before the changes are made. It
// reads the heartbeats only if a job needs more than every member reads.
func (s *Mutator) unreadable(ctx context.Context, changes []admin.Change) (map[string]string, error) {
	var roster *member.Roster
	why := map[string]string{}
	for i := range changes {
		c := &changes[i]
		version := c.Job.RecordVersion()
		if c.Kind == admin.Removed || new(member.Heartbeat).CanRead(version) {
			continue
		}
		if roster == nil {
			read, err := s.liveMembers(ctx)
			if err != nil {
				return nil, fmt.Errorf("checking that all members can read job %s: %w", c.Name, err)
			}
			roster = &read
		}
		if old := oldMembers(roster, c.Job.Cluster, version); old != "" {
			why[c.Name] = "has fields that older schedulers or workers cannot read; first upgrade " + old
		}
	}
	return why, nil
}

func (s *Mutator) liveMembers(ctx context.Context) (member.Roster, error) {
	live, err := s.liveMembersAt(ctx)
	return live.roster, err
}

// rosterAt is a roster with the time at which its read began. Judged by a later time, the
// schedulers would seem to fall silent during a long batch.
type rosterAt struct {
	roster member.Roster
	at     time.Time
}

func (s *Mutator) liveMembersAt(ctx context.Context) (rosterAt, error) {
	return admin.ShareRead(ctx, s.topics.Batch, "members", 1, func(ctx context.Context) (rosterAt, error) {
		at := s.now()
		roster, err := s.topics.Members(ctx, admin.MemberFilter{})
		// Without a scheduler, a dead member stays silent for ever.
		roster.Members = slices.DeleteFunc(roster.Members, func(m member.Listed) bool {
			return m.Status != member.StatusLive && at.Sub(m.HeardAt()) > member.QuietAfter
		})
		return rosterAt{roster, at}, err
	})
}

// oldMembers lists the schedulers, and the workers of a cluster, that cannot read a version.
func oldMembers(roster *member.Roster, cluster string, version int) string {
	var names []string
	for i := range roster.Members {
		if m := &roster.Members[i]; !m.CanRead(version) && (m.Role == member.RoleScheduler || m.Cluster == cluster) {
			names = append(names, string(m.Role)+" "+m.ID)
		}
	}
	if more := len(names) - maxNamed; more > 0 {
		names = append(names[:maxNamed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
