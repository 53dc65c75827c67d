package admin_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/explain"
	"github.com/belfry-cron/belfry/internal/core/ledger"
)

func TestLateSuccessIsNotShownAsAUsersDecision(t *testing.T) {
	markedBy := func(who string) string {
		return explain.NeedsText(&ledger.Run{Attempts: []ledger.Attempt{{Worker: "w1"}}, Marked: &ledger.Mark{By: who}}, nil)
	}
	require.Equal(t, "marked as succeeded by ann", markedBy("ann"))
	require.Equal(t, "marked as succeeded, because w1 reported a success after the run was declared lost", markedBy("w1"))
}
