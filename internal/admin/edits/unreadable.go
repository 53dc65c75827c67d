package edits

import (
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// refuseUnreadable returns an error if a live member cannot read a job that the changes write. An
// older scheduler would go on with the job's previous definition, and an older worker would make
// dead letters of its runs.
func (ed *Editor) refuseUnreadable(ctx context.Context, changes []Change) error {
	why, err := ed.unreadable(ctx, changes)
	if err != nil || len(why) == 0 {
		return err
	}
	invalid := &change.InvalidError{}
	for i := range changes {
		if name := changes[i].Name; why[name] != "" && len(invalid.Problems) < phrase.MaxNamed {
			invalid.Problems = append(invalid.Problems, job.Problem{Message: "job " + name + " " + why[name]})
		}
	}
	if more := len(why) - len(invalid.Problems); more > 0 {
		invalid.Problems = append(invalid.Problems, job.Problem{Message: fmt.Sprintf("and so do %d more jobs", more)})
	}
	return members.OldMembersError{InvalidError: invalid}
}

// unreadable returns, by job name, which schedulers and workers are too old to read the changed job, and must be
// upgraded first. It only reads the heartbeats if a job uses a field that not all releases know.
func (ed *Editor) unreadable(ctx context.Context, changes []Change) (map[string]string, error) {
	var roster *member.Roster
	why := map[string]string{}
	for i := range changes {
		c := &changes[i]
		version := c.Job.RecordVersion()
		if c.Kind == Removed || new(member.Heartbeat).CanRead(version) {
			continue
		}
		if roster == nil {
			read, err := members.Live(ctx, ed.author)
			if err != nil {
				return nil, fmt.Errorf("checking that all members can read job %s: %w", c.Name, err)
			}
			roster = &read
		}
		if old := members.OldMembers(roster, c.Job.Cluster, version); old != "" {
			why[c.Name] = "has fields that older schedulers or workers cannot read; first upgrade " + old
		}
	}
	return why, nil
}
