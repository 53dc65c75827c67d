package mutate

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// refusals returns, by job, why Apply would refuse changes that a preview accepts. Programs rely on the
// exit codes of previews, so these are warnings.
func (s *writer) refusals(ctx context.Context, changes []admin.Change) map[string]string {
	// CI plans with a viewer's token, and applies with an editor's token of the same scope.
	editor := s.who.For(access.Editor)
	editor.Role, editor.Grants = access.Editor, nil
	moved := len(changes) > 0 && s.moved != nil && s.moved(ctx)
	why := map[string]string{}
	for i := range changes {
		c := &changes[i]
		_, err := s.checkedRecords(editor, s.instant(), c)
		if moved {
			err = admin.ErrMoved
		}
		if err != nil {
			why[c.Name] = "apply would fail: " + err.Error()
		}
	}
	return why
}
