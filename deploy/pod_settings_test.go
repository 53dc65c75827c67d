package deploy

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/goccy/go-yaml"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
)

// manifests renders a chart with a values file, and returns its objects by KIND/NAME. A Job is just "Job".
func manifests(t *testing.T, chart, values string) map[string]any {
	t.Helper()
	file := filepath.Join(t.TempDir(), "values.yaml")
	require.NoError(t, os.WriteFile(file, []byte(values), 0o600))
	out, err := render(t, "helm/"+chart, "-f", file)
	require.NoError(t, err, out)
	all := map[string]any{}
	for part := range strings.SplitSeq(out, "\n---\n") {
		var o any
		require.NoError(t, yaml.Unmarshal([]byte(part), &o), part)
		key := at(o, "kind").(string)
		if key != "PriorityClass" {
			require.Equal(t, chart, at(o, "metadata.namespace"), "kubectl apply would put it into another namespace:\n%s", part)
		}
		if key != "Job" {
			key += "/" + at(o, "metadata.name").(string)
		}
		all[key] = o
	}
	return all
}

// at follows a path of keys. In a list, it takes the entry of that name, or the first for "0".
func at(value any, path string) any {
	for key := range strings.SplitSeq(path, ".") {
		entries, _ := value.([]any)
		fields, _ := value.(map[string]any)
		value = fields[key]
		for _, entry := range entries {
			if key == "0" || at(entry, "name") == key {
				value = entry
				break
			}
		}
	}
	return value
}

func requireFields(t *testing.T, value any, want map[string]any) {
	t.Helper()
	for path, field := range want {
		require.EqualValues(t, field, at(value, path), path)
	}
}

const placement = `
nodeSelector: {pool: cron}
tolerations: [{key: dedicated}]
affinity: {podAffinity: {requiredDuringSchedulingIgnoredDuringExecution: [{topologyKey: row}]}}
topologySpreadConstraints: [{topologyKey: rack}]
podLabels: {team: "1", app.kubernetes.io/name: other}
podAnnotations: {mesh: "false"}
`

func TestEveryPodTakesTheSettings(t *testing.T) {
	pods := []any{at(manifests(t, "kafka", placement), "StatefulSet/kafka.spec.template")}
	own := strings.ReplaceAll(placement, "\n", "\n  ")
	for _, values := range []string{placement, "scheduler: &own" + own + "\nserver: *own\ntopics: *own\ntest: *own\npools: {a: *own}"} {
		all := manifests(t, "belfry", values)
		pods = append(pods, all["Pod/belfry-test"])
		for _, name := range []string{"Job", "Deployment/belfry-scheduler", "Deployment/belfry-server", "Deployment/belfry-worker-a"} {
			pods = append(pods, at(all[name], "spec.template"))
		}
	}
	for _, pod := range pods {
		requireFields(t, pod, map[string]any{
			"spec.nodeSelector.pool": "cron", "spec.tolerations.0.key": "dedicated", "spec.topologySpreadConstraints.0.topologyKey": "rack",
			"metadata.labels.team": "1", "metadata.annotations.mesh": "false",
		})
		require.NotEmpty(t, at(pod, "spec.affinity.podAffinity"))
		require.Subset(t, at(pod, "metadata.labels"), at(pod, "spec.topologySpreadConstraints.0.labelSelector.matchLabels").(map[string]any))
	}
}

// TestRolesCanWriteTheirState checks that the state folder is on a volume, because the home folder is read-only.
// Without it, a scheduler would refuse to restart while its job files are away.
func TestRolesCanWriteTheirState(t *testing.T) {
	const container = ".spec.template.spec.containers.0"
	defaults := manifests(t, "belfry", "{}")
	changed := manifests(t, "belfry", "scheduler: &own {extraEnv: [{name: XDG_STATE_HOME, value: /mine}]}\npools: {a: *own}")
	require.Equal(t, "/tmp/state", at(defaults, "Deployment/belfry-worker-a"+container+".env.XDG_STATE_HOME.value"))

	// The scheduler has the variable from its image. A new one in the chart would replace the pods of unchanged values.
	dockerfile, err := os.ReadFile("docker/Dockerfile")
	require.NoError(t, err)
	require.Regexp(t, `AS scheduler\n(.+\n)*ENV XDG_STATE_HOME=/tmp/state\n`, string(dockerfile))

	for _, name := range []string{"Deployment/belfry-scheduler", "Deployment/belfry-worker-a"} {
		require.Equal(t, "/tmp", at(defaults, name+container+".volumeMounts.tmp.mountPath"), name)
		require.Equal(t, "/mine", at(changed, name+container+".env.XDG_STATE_HOME.value"), name)
	}
}

func TestSettingsOfOneRole(t *testing.T) {
	digest := "sha256:" + strings.Repeat("a", 64)
	all := manifests(t, "belfry", placement+`
serviceAccountName: shared
securityContext: {runAsUser: null, fsGroup: 2000}
image: {digests: {server: "`+digest+`"}}
server:
  tolerations: []
  serviceAccount: {create: true, annotations: {role: web}}
  containerSecurityContext: {readOnlyRootFilesystem: false}
  service: {type: LoadBalancer, annotations: {internal: "true"}}
  env: {BELFRY_OIDC_CLIENT: {valueFrom: {secretKeyRef: {name: sso, key: id}}}}
  extraEnv: [{name: BELFRY_BROKERS, value: "near:9092"}]
  envFrom: [{configMapRef: {name: proxy}}]
pools:
  a: {isolation: privileged, serviceAccount: {name: mine}, kubernetesJobs: {namespaces: [belfry]}}
`)
	requireFields(t, at(all, "Deployment/belfry-server.spec.template.spec"), map[string]any{
		"tolerations": nil, "serviceAccountName": "belfry-server", "automountServiceAccountToken": false,
		"securityContext.runAsUser": nil, "securityContext.fsGroup": 2000, "securityContext.runAsNonRoot": true,
	})
	requireFields(t, at(all, "Deployment/belfry-server.spec.template.spec.containers.0"), map[string]any{
		"image": "ghcr.io/belfry-cron/server:dev@" + digest, "securityContext.readOnlyRootFilesystem": false,
		"env.BELFRY_OIDC_CLIENT.valueFrom.secretKeyRef.key": "id", "env.BELFRY_BROKERS.value": "near:9092", "envFrom.0.configMapRef.name": "proxy",
	})
	requireFields(t, all, map[string]any{
		"ServiceAccount/belfry-server.metadata.annotations.role": "web", "Job.spec.template.spec.serviceAccountName": "shared",
		"Service/belfry-server.spec.type": "LoadBalancer", "Service/belfry-server.metadata.annotations.internal": "true",
		"RoleBinding/belfry-worker-a-belfry.subjects.0.name": "mine", "Deployment/belfry-worker-a.spec.template.spec.securityContext.runAsUser": 0,
	})
}

func TestValuesOfTheManual(t *testing.T) {
	block := func(text string) string { return repo.CodeBlock(t, "docs/operating/chart.md", text) }
	values := block("tolerations") + block("ingress") + block("git-sync")
	all := manifests(t, "belfry", values)
	requireFields(t, at(all, "Ingress/belfry-server.spec"), map[string]any{
		"rules.0.host": "belfry.example.org", "rules.0.http.paths.0.path": "/", "tls.0.secretName": "belfry-tls",
	})
	requireFields(t, at(all, "Deployment/belfry-server.spec.template.spec"), map[string]any{
		"volumes.oidc.secret.secretName": "belfry-oidc", "containers.0.env.BELFRY_OIDC_SECRET_FILE.value": "/etc/belfry/oidc/client-secret",
	})
	requireFields(t, at(all, "Deployment/belfry-scheduler.spec.template.spec"), map[string]any{
		"initContainers.git-clone.args.0": "--one-time", "containers.git-sync.volumeMounts.0.name": "git",
		"containers.0.env.BELFRY_JOBS.value": "/git/current/jobs", "containers.0.env.BELFRY_RECURSIVE.value": "true",
	})
	require.Contains(t, all, "NetworkPolicy/belfry-scheduler")
	require.Equal(t, all, manifests(t, "belfry", values), "Argo CD would never be in sync")
}

func TestSettingsThatCannotWork(t *testing.T) {
	for values, want := range map[string]string{
		"server.ingress.enabled=true":                 "the Ingress takes its host name from it",
		"jobsFrom.path=/git":                          "no volume is mounted there",
		`jobsFrom.existingConfigMap=a,jobs.a\.yaml=x`: "only one ConfigMap",
		"server.serviceAccount.annotations.a=b":       "Set serviceAccount.create",
		"server.env.BELFRY_HOST.valueFrom.a=b":        "Write the names as text",
		"server.env.BELFRY_PROXY.secretKeyRef.key=b":  "valueFrom",
		"image.digests.worker=abc":                    "sha256",
	} {
		out, err := render(t, "helm/belfry", "--set", values)
		require.Error(t, err, values)
		require.Contains(t, out, want)
	}
}
