package kubernetes

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestFullNode fills the node, first with requests, then with use. Schedulers and the
// server go before workers, and what uses no more than it requests stays.
func TestFullNode(t *testing.T) {
	w := newWorld(t, "jobs: []\n")

	w.kubectl("scale", "-n", "belfry", "deployment/belfry-worker-a", "--replicas", "12")
	site.Await(t, time.Minute, "workers without room", func() bool { return len(w.pending("worker-a")) > 0 })
	t.Logf("pending of 12 workers: %d", len(w.pending("worker-a")))
	w.remake("scheduler")
	w.remake("server")
	w.kubectl("rollout", "status", "-n", "belfry", "deployment/belfry-scheduler", "--timeout", "1m")
	w.kubectl("rollout", "status", "-n", "belfry", "deployment/belfry-server", "--timeout", "1m")
	w.kubectl("scale", "-n", "belfry", "deployment/belfry-worker-a", "--replicas", "2")
	w.awaitReady()
	// A rollout is complete while its surplus pods still drain. They would count as victims of the greedy pod.
	site.Await(t, 2*time.Minute, "the surplus workers to stop", func() bool { return len(w.pods("worker-a")) == 2 })

	before := w.restarts()
	w.kubectl("create", "-f", "testdata/greedy.yaml")
	defer w.kubectl("delete", "-f", "testdata/greedy.yaml")
	w.kubectl("wait", "-n", "belfry", "pod/greedy", "--for", "jsonpath={.status.phase}=Failed", "--timeout", "4m")
	t.Log(w.kubectl("get", "-n", "belfry", "pod/greedy", "-o", "jsonpath={.status.reason}: {.status.message}"))
	w.awaitReady()
	require.Equal(t, before, w.restarts(), "only the greedy pod may suffer")
}

// pending returns the pods of a component that no node has room for.
func (w *world) pending(component string) []pod {
	var found []pod
	for _, p := range w.pods(component) {
		if p.Status.Phase == "Pending" {
			found = append(found, p)
		}
	}
	return found
}

// restarts returns all pods of Belfry and Kafka, each with how often it was started
// again.
func (w *world) restarts() string {
	w.t.Helper()
	return w.kubectl("get", "pods", "-A", "-l", "app.kubernetes.io/name in (belfry, kafka)", "--sort-by", ".metadata.name", "-o",
		`jsonpath={range .items[*]}{.metadata.name} {.status.reason} {.status.containerStatuses[0].restartCount}{"\n"}{end}`)
}

// requireWithinRequests fails if a pod uses more memory than it requests: when the
// node runs out of memory, kubelet evicts such pods first.
func (w *world) requireWithinRequests() {
	w.t.Helper()
	var pods struct {
		Items []struct {
			Metadata struct {
				Name string `json:"name"`
			} `json:"metadata"`
			Spec struct {
				Containers []struct {
					Resources struct {
						Requests struct {
							Memory string `json:"memory"`
						} `json:"requests"`
					} `json:"resources"`
				} `json:"containers"`
			} `json:"spec"`
		} `json:"items"`
	}
	require.NoError(w.t, json.Unmarshal([]byte(w.kubectl("get", "pods", "-A", "-l", "app.kubernetes.io/name in (belfry, kafka)", "-o", "json")), &pods))
	var summary struct {
		Pods []struct {
			PodRef struct {
				Name string `json:"name"`
			} `json:"podRef"`
			Memory struct {
				WorkingSetBytes int `json:"workingSetBytes"`
			} `json:"memory"`
		} `json:"pods"`
	}
	node := strings.TrimSpace(w.kubectl("get", "nodes", "-o", "jsonpath={.items[0].metadata.name}"))
	require.NoError(w.t, json.Unmarshal([]byte(w.kubectl("get", "--raw", "/api/v1/nodes/"+node+"/proxy/stats/summary")), &summary))
	used := map[string]int{}
	for _, p := range summary.Pods {
		used[p.PodRef.Name] = p.Memory.WorkingSetBytes >> 20
	}
	var greedy []string
	for _, p := range pods.Items {
		requested := 0
		_, err := fmt.Sscanf(p.Spec.Containers[0].Resources.Requests.Memory, "%dMi", &requested)
		require.NoError(w.t, err)
		text := fmt.Sprintf("%s uses %d MiB and requests %d MiB", p.Metadata.Name, used[p.Metadata.Name], requested)
		w.t.Log(text)
		if used[p.Metadata.Name] > requested {
			greedy = append(greedy, text)
		}
	}
	require.Empty(w.t, greedy)
}
