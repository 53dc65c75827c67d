package acceptance

import (
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/require"
)

// report compares the report of a team's token with explain, also after the job is deleted.
func (i installation) report(t *testing.T) {
	retry(t, i.user, "apply", "-f", "testdata/report.yaml")
	belfry(t, i.user, "run", "reported")
	i.succeeded(t, "reported", 3)
	belfry(t, i.user, "delete", "reported")

	token := filepath.Join(t.TempDir(), "token")
	secret := belfry(t, i.admin, "token", "create", "reports", "--role", "viewer", "--label", "team=reports")
	require.NoError(t, os.WriteFile(token, []byte(secret), 0o600))
	await(t, func() error {
		var got struct {
			Groups     []reportGroup `json:"groups"`
			Incomplete []any         `json:"incomplete"`
		}
		text := retry(t, i.user, "report", "--server", i.server, "--token-file", token, "--by", "team", "-o", "json")
		require.NoError(t, json.Unmarshal([]byte(text), &got))
		want := i.explainedGroup(t)
		if len(got.Groups) != 1 || got.Groups[0] != want || len(got.Incomplete) > 0 {
			return fmt.Errorf("explain has %+v, and the report %+v", want, got)
		}
		return nil
	})
}

type reportGroup struct {
	Name      string `json:"name"`
	Due       int    `json:"due"`
	Succeeded int    `json:"succeeded"`
	Manual    struct {
		Runs int `json:"runs"`
	} `json:"manual"`
}

// explainedGroup counts the verdicts of explain.
func (i installation) explainedGroup(t *testing.T) reportGroup {
	var verdicts []struct {
		Verdict string `json:"verdict"`
		Run     struct {
			Trigger string `json:"trigger"`
		} `json:"run"`
		Skip struct {
			Count int `json:"count"`
		} `json:"skip"`
	}
	text := belfry(t, i.user, "explain", "reported", "-n", "0", "-o", "json")
	require.NoError(t, json.Unmarshal([]byte(text), &verdicts))
	g := reportGroup{Name: "reports"}
	for _, v := range verdicts {
		if v.Run.Trigger == "manual" {
			g.Manual.Runs++
			continue
		}
		g.Due += max(v.Skip.Count, 1)
		if v.Verdict == "succeeded" {
			g.Succeeded++
		}
	}
	return g
}
