package edits

import (
	"context"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/access"
)

// refusals returns, by job, why Apply would refuse a change that a preview accepts, such as a job outside of
// the scope. Programs rely on the exit codes of previews, so these are only warnings.
func (ed *Editor) refusals(ctx context.Context, changes []Change) map[string]string {
	// CI plans with a viewer's token, and applies with an editor's token of the same scope.
	editor := ed.author.Who.For(access.Editor)
	editor.Role, editor.Grants = access.Editor, nil
	moved := len(changes) > 0 && ed.author.HasMoved(ctx)
	why := map[string]string{}
	for i := range changes {
		c := &changes[i]
		_, err := ed.checkedRecords(editor, ed.author.Instant(), c)
		if moved {
			err = change.ErrMoved
		}
		if err != nil {
			why[c.Name] = "apply would fail: " + err.Error()
		}
	}
	return why
}
