package deploy

import (
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// TestComposeLimitsLogsAndKeepsCrashRecords checks each service. Two roles must not share
// the volume, because the commands of a worker could change the files of the other.
func TestComposeLimitsLogsAndKeepsCrashRecords(t *testing.T) {
	seen, volumes := map[string]bool{}, map[string]bool{}
	for _, file := range []string{"compose/compose.yaml", "compose/zookeeper.yaml", repo.Path(t, "examples/pingpong/compose.yaml")} {
		text, err := os.ReadFile(file)
		require.NoError(t, err)
		var project struct {
			Services map[string]struct {
				Logging     struct{ Options map[string]string }
				Environment map[string]any
				Volumes     []string
			}
		}
		require.NoError(t, yaml.UnmarshalWithOptions(text, &project, yaml.AllowDuplicateMapKey()), file)
		for name, s := range project.Services {
			if seen[name] && strings.HasSuffix(file, "zookeeper.yaml") {
				continue // it only changes the service
			}
			seen[name] = true
			require.NotEmpty(t, s.Logging.Options["max-size"], "%s: %s", file, name)
			if s.Environment["BELFRY_NAME"] == nil {
				continue
			}
			i := slices.IndexFunc(s.Volumes, func(v string) bool { return strings.HasSuffix(v, ":/tmp/belfry-65532") })
			require.GreaterOrEqual(t, i, 0, "%s has no volume for crash records", name)
			require.False(t, volumes[s.Volumes[i]], "%s shares %s", name, s.Volumes[i])
			volumes[s.Volumes[i]] = true
			if name != "server" { // it has a data folder instead
				require.Equal(t, "/tmp/belfry-65532/state", s.Environment["XDG_STATE_HOME"], "the state folder of %s must be on that volume", name)
			}
		}
	}
	require.NotEmpty(t, volumes)
}

// TestMakeBuildsWhatComposeStarts guards against Compose looking for an image of Belfry in a registry.
func TestMakeBuildsWhatComposeStarts(t *testing.T) {
	for _, c := range []struct{ profiles, kafka string }{{"full", ""}, {"small", ""}, {"full pipeline", ""}, {"full", "zookeeper"}, {"small", "zookeeper"}} {
		services := readServices(t, "compose/compose.yaml")
		if c.kafka != "" {
			for name, s := range readServices(t, "compose/"+c.kafka+".yaml") {
				services[name] = service{Image: s.Image, Profiles: append(s.Profiles, services[name].Profiles...)}
			}
		}
		for _, goal := range []string{"images", "up"} {
			plan, err := exec.CommandContext(t.Context(), "make", "-nC", repo.Path(t, "."), goal, "PROFILE="+c.profiles, "KAFKA="+c.kafka, "COMPOSE=compose").Output()
			require.NoError(t, err)
			built := strings.Fields(string(regexp.MustCompile(`for target in [^;]*`).Find(plan)))
			for name, s := range services {
				image, ours := strings.CutPrefix(s.Image, "belfry/")
				if ours && strings.Contains(c.profiles, s.Profiles[0]) {
					target, _, _ := strings.Cut(image, ":")
					require.Contains(t, built, target, "make %s with %v: %s", goal, c, name)
				}
			}
		}
	}
}

func TestComposePortsAreOnLoopback(t *testing.T) {
	for name, s := range readServices(t, "compose/compose.yaml") {
		for _, port := range s.Ports {
			require.Regexp(t, `^127\.0\.0\.1:`, port, name)
		}
	}
}

type service struct {
	Image           string
	Profiles, Ports []string
}

func readServices(t *testing.T, file string) map[string]service {
	t.Helper()
	text, err := os.ReadFile(file)
	require.NoError(t, err)
	var project struct{ Services map[string]service }
	require.NoError(t, yaml.UnmarshalWithOptions(text, &project, yaml.AllowDuplicateMapKey()))
	require.NotEmpty(t, project.Services)
	return project.Services
}
