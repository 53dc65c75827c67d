package main

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli"
)

func TestPages(t *testing.T) {
	app, err := cli.Model()
	require.NoError(t, err)
	all := pages(app)
	for _, command := range app.Leaves(true) {
		require.Contains(t, string(all[nameOf(command)]), "\n.SH SYNOPSIS\n", command.FullPath())
	}
	main, worker := string(all["belfry"]), string(all["belfry-worker"])
	require.Contains(t, main, `\fBbelfry-dead(1)\fP`)
	require.Contains(t, main, "Flags override BELFRY_* variables")
	require.Contains(t, main, "--sasl-password-file=FILE")
	require.NotContains(t, worker, "--sasl-password-file")
	require.Contains(t, worker, "($BELFRY_RETRY_SLOTS)")
	require.Contains(t, string(all["belfry-explain"]), "<job-or-run>")
	require.Contains(t, string(all["belfry-init"]), ".EX\nbelfry init\n")
}
