package suites

import (
	"os/exec"
	"path"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestDependabotWatchesAllManifests fails for a file with pinned versions that would age unnoticed.
func TestDependabotWatchesAllManifests(t *testing.T) {
	entries := strings.Split(read(t, repo.Path(t, ".github/dependabot.yml")), "- package-ecosystem: ")
	files, err := exec.CommandContext(t.Context(), "git", "-C", repo.Path(t, "."), "ls-files").Output()
	if err != nil {
		t.Skipf("THE MANIFESTS ARE NOT CHECKED outside of a clone: %v", err)
	}
	ecosystems := map[string]string{"go.mod": "gomod", "package.json": "npm", "requirements.txt": "pip", "pom.xml": "maven", "Dockerfile": "docker"}
	for file := range strings.FieldsSeq(string(files)) {
		ecosystem, isManifest := ecosystems[path.Base(file)]
		if !isManifest {
			continue
		}
		folder := regexp.MustCompile(`[ \[]` + regexp.QuoteMeta(path.Join("/", path.Dir(file))) + `[,\]\n]`)
		watched := false
		for _, entry := range entries {
			if strings.HasPrefix(entry, ecosystem+"\n") && folder.MatchString(entry) {
				watched = true
			}
		}
		require.True(t, watched, "add the folder of %s to .github/dependabot.yml", file)
	}
}
