package paging_test

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/paging"
)

func TestRowsOfOneInstantAreInTheOrderOfTheirOffsets(t *testing.T) {
	ninth, tenth := paging.Cursor{Micros: 1, ID: "audit/0/9"}, paging.Cursor{Micros: 1, ID: "audit/0/10"}
	require.Negative(t, ninth.Compare(tenth))
	require.Positive(t, paging.Cursor{Micros: 2, ID: "audit/0/8"}.Compare(tenth))
}
