package main

import (
	"os/exec"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

const module = "github.com/belfry-cron/belfry"

// list runs go list, and returns the words of its output.
func list(t *testing.T, args ...string) []string {
	t.Helper()
	out, err := exec.CommandContext(t.Context(), "go", append([]string{"list"}, args...)...).Output()
	require.NoError(t, err)
	return strings.Fields(string(out))
}

// TestLinksNoDrivers keeps the scheduler's image small: the linker keeps the initialisation of
// every imported package, and all that it refers to.
func TestLinksNoDrivers(t *testing.T) {
	const executors = module + "/internal/worker/executor/"
	linked := list(t, "-deps", ".")
	require.Contains(t, linked, module+"/internal/scheduler")
	for _, pkg := range append(list(t, "-f", `{{join .Imports " "}}`, executors+"drivers"), executors+"drivers") {
		if pkg == executors+"exec" || pkg == executors+"microvm" {
			continue // doctor tries them
		}
		require.False(t, strings.HasPrefix(pkg, executors) && slices.Contains(linked, pkg), "only cmd/belfry may reach %s", pkg)
	}
	for _, pkg := range linked {
		require.NotRegexp(t, `^(k8s\.io|sigs\.k8s\.io|github\.com/moby/moby|github\.com/docker/docker|github\.com/standard-webhooks)/`, pkg)
	}
}
