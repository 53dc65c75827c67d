package runs

import (
	"cmp"
	"context"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

// delete deletes the output of r, and says what remains.
func (c *LogsCmd) delete(ctx context.Context, s *cmdutil.Session, to admin.Writer, r *ledger.Run) error {
	name := fmt.Sprintf("run %s of %s", render.Short(r.ID), render.OneLine(r.Job))
	if !c.Yes {
		if !s.CanAsk() {
			return cmdutil.UsageError(errors.New("deleting the output cannot be undone; pass --yes to confirm"))
		}
		confirmed, err := s.Confirm(ctx, "Delete the output of "+name+"? This cannot be undone.", false)
		if !confirmed {
			return cmp.Or(err, errors.New("nothing was deleted"))
		}
	}
	deleted, err := to.DeleteOutput(ctx, runs.RefOf(r))
	if err != nil {
		return err
	}
	if c.Output == "json" {
		return s.PrintJSON(deleted)
	}
	s.Printf("the output of %s is deleted\n", name)
	s.NoteAll(deleted.Remains)
	return nil
}
