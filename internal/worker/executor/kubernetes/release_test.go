package kubernetes

import (
	"encoding/json"
	"io"
	"net/http"
	"path"
	"testing"

	"github.com/stretchr/testify/require"
)

// Installations with a job of the same name have the same run IDs, and may share a namespace.
func TestReleaseDeletesOnlyItsOwnJob(t *testing.T) {
	jobOf := func(installation string) string {
		return `{"metadata": {"uid": "uid-` + installation + `", "labels": {"` + labelInstallation + `": "` + installation + `"}}}`
	}
	for name, c := range map[string]struct {
		jobs         map[string]string
		deleteStatus int
		wantDeleted  []string
		wantErr      string
	}{
		"own Job":     {jobs: map[string]string{"belfry-r1-2": jobOf("ours")}, wantDeleted: []string{"belfry-r1-2"}},
		"another's":   {jobs: map[string]string{"belfry-r1-2": jobOf("theirs")}},
		"both":        {jobs: map[string]string{"belfry-r1-2": jobOf("theirs"), "belfry-r1-2-ours": jobOf("ours")}, wantDeleted: []string{"belfry-r1-2-ours"}},
		"none":        {},
		"just gone":   {jobs: map[string]string{"belfry-r1-2": jobOf("ours")}, deleteStatus: http.StatusNotFound, wantDeleted: []string{"belfry-r1-2"}},
		"not allowed": {jobs: map[string]string{"belfry-r1-2": jobOf("ours")}, deleteStatus: http.StatusForbidden, wantDeleted: []string{"belfry-r1-2"}, wantErr: "deleting Job belfry-r1-2"},
	} {
		t.Run(name, func(t *testing.T) {
			var deleted []string
			var options []byte
			e := executorFor(t, func(w http.ResponseWriter, r *http.Request) {
				name := path.Base(r.URL.Path)
				switch {
				case r.Method == http.MethodDelete:
					deleted = append(deleted, name)
					options, _ = io.ReadAll(r.Body)
					w.WriteHeader(max(c.deleteStatus, http.StatusOK))
					_, _ = io.WriteString(w, "{}")
				case name == "v1":
					_, _ = io.WriteString(w, "{}")
				case c.jobs[name] == "":
					w.WriteHeader(http.StatusNotFound)
				default:
					_, _ = io.WriteString(w, c.jobs[name])
				}
			})
			e.installation = "ours"

			err := e.Release(t.Context(), attemptOf("suspended"))

			require.Equal(t, c.wantDeleted, deleted)
			if deleted != nil {
				require.JSONEq(t, `{"propagationPolicy": "Background", "preconditions": {"uid": "uid-ours"}}`, string(options))
			}
			if c.wantErr != "" {
				require.ErrorContains(t, err, c.wantErr)
				return
			}
			require.NoError(t, err)
		})
	}
}

// Release deletes only the Job, so a Secret without an owner would stay in the namespace.
func TestSecretIsOwnedByItsJob(t *testing.T) {
	a := attemptOf("suspended")
	a.SecretValues = map[string]string{"TOKEN": "\xff\n"}
	owner := parse[jobObject](t, `{"metadata": {"name": "belfry-r1-2", "uid": "u", "labels": {"`+labelInstallation+`": "ours"}}}`)

	secret, err := json.Marshal(newSecret(&a, owner))

	require.NoError(t, err)
	require.JSONEq(t, `{
		"apiVersion": "v1", "kind": "Secret", "immutable": true, "data": {"TOKEN": "/wo="},
		"metadata": {
			"name": "belfry-r1-2-ours",
			"ownerReferences": [{"apiVersion": "batch/v1", "kind": "Job", "name": "belfry-r1-2", "uid": "u"}]
		}
	}`, string(secret))
}
