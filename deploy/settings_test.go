package deploy

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/secret"
	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestEverySettingExists checks that belfry reads each variable in the shipped
// files. It would silently ignore others.
func TestEverySettingExists(t *testing.T) {
	sources, err := filepath.Glob(repo.Path(t, "internal/cli/*/*.go"))
	require.NoError(t, err)
	sources = append(sources, repo.Path(t, "internal/cli/main.go"))
	known := map[string]bool{}
	tag := regexp.MustCompile(`env:"(BELFRY_[A-Z_]+)"`)
	for _, source := range sources {
		text, err := os.ReadFile(source)
		require.NoError(t, err)
		for _, m := range tag.FindAllStringSubmatch(string(text), -1) {
			known[m[1]] = true
		}
	}
	require.Greater(t, len(known), 30)
	rendered, err := filepath.Glob("testdata/*.yaml")
	require.NoError(t, err)
	used := 0
	name := regexp.MustCompile(`\bBELFRY_[A-Z_]+\b`)
	for _, file := range append(rendered, "docker/Dockerfile", "compose/compose.yaml", repo.Path(t, "compose.yaml")) {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		for _, setting := range name.FindAllString(string(text), -1) {
			used++
			require.True(t, known[setting] || strings.HasPrefix(setting, secret.Prefix), "%s sets %s, which no command reads", file, setting)
		}
	}
	require.Greater(t, used, 30)
}
