package members

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/phrase"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/member"
)

// ErrOldMembers is wrapped, with a *change.InvalidError, by the error about jobs that live
// members cannot read.
var ErrOldMembers = errors.New("older schedulers or workers are running")

// OldMembersError refuses a job that live schedulers or workers are too old to
// read. It is both a *change.InvalidError and ErrOldMembers.
type OldMembersError struct{ *change.InvalidError }

func (e OldMembersError) Unwrap() []error { return []error{e.InvalidError, ErrOldMembers} }

// Live returns the schedulers and workers that are alive, or have only just fallen silent. It is LiveAt without the time.
func Live(ctx context.Context, author *change.Author) (member.Roster, error) {
	live, err := LiveAt(ctx, author)
	return live.Roster, err
}

// RosterAt is a roster with the time at which its read began. Judged by a later time, the
// schedulers would seem to fall silent during a long batch.
type RosterAt struct {
	Roster member.Roster
	At     time.Time
}

// LiveAt returns the schedulers and workers that are alive, or have only just fallen silent,
// with the time of the read. The requests of a batch share that read.
func LiveAt(ctx context.Context, author *change.Author) (RosterAt, error) {
	return scan.ShareRead(ctx, author.Topics.Batch, "members", 1, func(ctx context.Context) (RosterAt, error) {
		at := author.Now()
		roster, err := Read(ctx, author.Topics, Filter{})
		// Without a scheduler, a dead member stays silent for ever.
		roster.Members = slices.DeleteFunc(roster.Members, func(m member.Listed) bool {
			return m.Status != member.StatusLive && at.Sub(m.HeardAt()) > member.QuietAfter
		})
		return RosterAt{roster, at}, err
	})
}

// OldMembers lists the schedulers, and the workers of a cluster, that cannot read a version.
func OldMembers(roster *member.Roster, cluster string, version int) string {
	var names []string
	for i := range roster.Members {
		if m := &roster.Members[i]; !m.CanRead(version) && (m.Role == member.RoleScheduler || m.Cluster == cluster) {
			names = append(names, string(m.Role)+" "+m.ID)
		}
	}
	if more := len(names) - phrase.MaxNamed; more > 0 {
		names = append(names[:phrase.MaxNamed], fmt.Sprintf("and %d more", more))
	}
	return strings.Join(names, ", ")
}
