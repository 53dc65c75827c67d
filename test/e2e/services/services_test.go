package services

import (
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kadm"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// patience limits the time of each step.
const patience = 2 * time.Minute

// world is three brokers with the policy and an authorizer.
type world struct {
	kafka     *kafkatest.Cluster
	bin, jars string
}

func TestServices(t *testing.T) {
	if os.Getenv("BELFRY_TEST_SERVICES") == "" {
		t.Skip("SKIPPED: BELFRY_TEST_SERVICES=1 starts a Kafka with a CreateTopicPolicy (make test-services)")
	}
	dir := t.TempDir()
	bin, err := site.Binary(t.Context(), dir)
	require.NoError(t, err)
	jars, err := kafkatest.Jars(t.Context(), kafkatest.Latest)
	require.NoError(t, err)
	out, err := exec.CommandContext(t.Context(), "javac", "-proc:none", "-cp", jars+"/*", "-d", dir, "testdata/ServicePolicy.java").CombinedOutput()
	require.NoError(t, err, "javac is part of the JDK (Debian: openjdk-17-jdk-headless): %s", out)
	w := &world{bin: bin, jars: jars, kafka: kafkatest.Run(t, kafkatest.Options{
		Users: []string{"scheduler", "worker", "operator"}, ClassPath: dir, DefaultTimeouts: true,
		Properties: []string{"create.topic.policy.class.name=ServicePolicy", "min.insync.replicas=2"},
	})}
	t.Run("Confluent Cloud", func(t *testing.T) {
		w.fallBack(t, "confluent.", "min.cleanable.dirty.ratio=0.1, segment.bytes=16777216 for", "refuses unclean.leader.election.enable=false for")
	})
	t.Run("MSK Serverless", func(t *testing.T) {
		w.fallBack(t, "serverless.", "min.insync.replicas=2, unclean.leader.election.enable=false for", "refuses delete.retention.ms=", "segment.ms=3600000 for")
	})
	t.Run("MSK Express", func(t *testing.T) { w.fallBack(t, "express.") })
	t.Run("no compaction", w.noCompaction)
	t.Run("made by an administrator", w.administrator)
	t.Run("the planned script", w.script)
	t.Run("idle", w.idle)
	t.Run("a broker dies", w.brokerDies) // last, because it stays dead
}

// as returns a belfry that connects as the user.
func (w *world) as(t *testing.T, user, prefix string) *site.Site {
	dir := t.TempDir()
	s := &site.Site{Bin: w.bin, Dir: dir, Env: append(os.Environ(), "TMPDIR="+dir, "BELFRY_PREFIX="+prefix, "BELFRY_CLUSTERS=prod",
		"BELFRY_BROKERS="+strings.Join(w.kafka.Brokers(), ","), "BELFRY_WAIT=1m",
		"BELFRY_SASL_MECHANISM=PLAIN", "BELFRY_SASL_USER="+user, "BELFRY_SASL_PASSWORD="+user)}
	t.Cleanup(s.Stop)
	return s
}

// belfry runs a command that must succeed, and returns its output and its warnings.
func belfry(t *testing.T, s *site.Site, args ...string) string {
	t.Helper()
	cmd := exec.CommandContext(t.Context(), s.Bin, args...)
	cmd.Env = s.Env
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	return string(out)
}

func start(t *testing.T, s *site.Site, name string, args ...string) {
	t.Helper()
	_, err := s.Start(name, args...)
	require.NoError(t, err)
	t.Cleanup(func() {
		if log, err := os.ReadFile(filepath.Join(s.Dir, name+".log")); err == nil && t.Failed() {
			t.Logf("%s:\n%s", name, log)
		}
	})
}

// runJob starts members and a job that is due every second, and waits for its first run. The
// result returns the due times that have run.
func runJob(t *testing.T, scheduler, worker, operator *site.Site) func() []string {
	t.Helper()
	file, journal := filepath.Join(operator.Dir, "jobs.yaml"), filepath.Join(worker.Dir, "journal")
	jobs := "clusters: [prod]\n" + `jobs: [{name: tick, cluster: prod, schedule: "@every 1s", command: [sh, -c, 'echo $BELFRY_DUE >> ` + journal + `']}]`
	require.NoError(t, os.WriteFile(file, []byte(jobs+"\n"), 0o600))
	start(t, scheduler, "s-1", "scheduler")
	start(t, worker, "w-1", "worker", "--cluster", "prod")
	belfry(t, operator, "apply", "-f", file)
	ran := func() []string {
		text, _ := os.ReadFile(journal) // the first run creates it
		return strings.Fields(string(text))
	}
	site.Await(t, patience, "a run", func() bool { return len(ran()) > 0 })
	return ran
}

// doctor returns the problem of each check.
func doctor(t *testing.T, s *site.Site) map[string]string {
	t.Helper()
	out, err := s.Run(t.Context(), "doctor", "-o", "json")
	require.ErrorContains(t, err, "exit status 1") // there is only one scheduler
	var findings []topicadmin.Finding
	require.NoError(t, json.Unmarshal([]byte(out), &findings))
	problems := map[string]string{}
	for _, f := range findings {
		problems[f.Check] = f.Problem
	}
	return problems
}

// requireGoodTopics checks that doctor accepts the topics.
func requireGoodTopics(t *testing.T, s *site.Site, prefix string) {
	t.Helper()
	problems := doctor(t, s)
	require.Contains(t, problems, "settings of "+prefix+"members")
	for check, problem := range problems {
		if strings.HasPrefix(check, "settings") || strings.HasPrefix(check, "lanes") || strings.HasPrefix(check, "topic") {
			require.Empty(t, problem, check)
		}
	}
}

func (w *world) fallBack(t *testing.T, prefix string, warnings ...string) {
	s := w.as(t, kafkatest.Admin, prefix)
	out := belfry(t, s, "topics", "create", "--shards", "1", "--partitions", "1")
	t.Log(out)
	for _, want := range append(warnings, "Kafka refuses replica placement for "+prefix+"members", "+ "+prefix+"jobs") {
		require.Contains(t, out, want)
	}
	require.NotRegexp(t, `[ ,]retention\.|cleanup\.policy|message\.timestamp`, out, "these are allowed")
	runJob(t, s, s, s)
	requireGoodTopics(t, s, prefix)
}

func (w *world) noCompaction(t *testing.T) {
	_, err := w.as(t, kafkatest.Admin, "uncompacted.").Run(t.Context(), "topics", "create", "--shards", "1", "--partitions", "1")
	require.ErrorContains(t, err, "cleanup.policy=compact): POLICY_VIOLATION")
	require.ErrorContains(t, err, "no compaction here")
}

// administrator has users without the right to create or alter work on planned topics. Members
// keep create_topics at its default.
func (w *world) administrator(t *testing.T) {
	const prefix = "serverless.planned."
	admin, operator := w.as(t, kafkatest.Admin, prefix), w.as(t, "operator", prefix)
	belfry(t, admin, "acls", "operator", "--principal", "User:operator", "--apply")
	belfry(t, admin, "acls", "scheduler", "--principal", "User:scheduler", "--apply")
	belfry(t, admin, "acls", "worker", "--cluster", "prod", "--principal", "User:worker", "--apply")
	site.Await(t, patience, "the name of the missing right", func() bool {
		_, err := operator.Run(t.Context(), "topics", "create")
		return err != nil && strings.Contains(err.Error(), "grant this user Create on the topics")
	})

	var plan []topicadmin.NewTopic
	require.NoError(t, json.Unmarshal([]byte(belfry(t, operator, "topics", "plan", "--minimal", "--shards", "1", "--partitions", "1", "-o", "json")), &plan))
	cl, err := kafka.Options{Brokers: w.kafka.Brokers(), SASL: kafka.SASL{Mechanism: "PLAIN", User: kafkatest.Admin, Password: kafkatest.Admin}}.Client()
	require.NoError(t, err)
	defer cl.Close()
	partitions := int32(0)
	for _, p := range plan {
		config := map[string]*string{}
		for name, value := range p.Config {
			config[name] = &value
		}
		_, err := kadm.NewClient(cl).CreateTopic(t.Context(), p.Partitions, p.Replication, config, p.Name)
		require.NoError(t, err)
		partitions += p.Partitions
	}
	require.EqualValues(t, 25, partitions, "docs/reference/kafka.md names the partitions of the smallest installation")
	site.Await(t, patience, "the topics", func() bool {
		out, err := operator.Run(t.Context(), "topics", "create")
		return err == nil && out == "all topics already exist\n"
	})
	runJob(t, w.as(t, "scheduler", prefix), w.as(t, "worker", prefix), operator)
	requireGoodTopics(t, operator, prefix)
	require.Contains(t, doctor(t, w.as(t, "worker", prefix))["settings of the topics"], "this user needs the right DescribeConfigs")
}

// script runs the line for members with Kafka's own tool. Each line starts Java, so the
// others are left out.
func (w *world) script(t *testing.T) {
	s := w.as(t, kafkatest.Admin, "scripted.")
	lines := slices.DeleteFunc(strings.Split(belfry(t, s, "topics", "plan"), "\n"), func(line string) bool {
		return strings.Contains(line, "--partitions")
	})
	login := fmt.Sprintf("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\n"+
		"sasl.jaas.config=org.apache.kafka.common.security.plain.PlainLoginModule required username=%[1]q password=%[1]q;\n", kafkatest.Admin)
	tool := fmt.Sprintf("#!/bin/sh\nexec java -XX:TieredStopAtLevel=1 -cp '%s/*' org.apache.kafka.tools.TopicCommand \"$@\"\n", w.jars)
	for name, text := range map[string]string{"topics.sh": strings.Join(lines, "\n"), "login": login, "kafka-topics.sh": tool} {
		require.NoError(t, os.WriteFile(filepath.Join(s.Dir, name), []byte(text), 0o700))
	}
	cmd := exec.CommandContext(t.Context(), "sh", "topics.sh", "--bootstrap-server", w.kafka.Brokers()[0], "--command-config", "login")
	cmd.Dir, cmd.Env = s.Dir, append(os.Environ(), "PATH="+s.Dir+":"+os.Getenv("PATH"))
	out, err := cmd.CombinedOutput()
	require.NoError(t, err, "%s", out)
	site.Await(t, patience, "members", func() bool { return !strings.Contains(belfry(t, s, "topics", "plan"), "scripted.members") })
	problems := doctor(t, s)
	require.Contains(t, problems, "lanes of members")
	require.Empty(t, problems["lanes of members"]+problems["settings of scripted.members"])
}

// idle logs the requests of members without jobs, which some services bill.
func (w *world) idle(t *testing.T) {
	const window = 20 * time.Second
	addresses := map[string]string{}
	for _, shards := range []string{"8", "1"} {
		s := w.as(t, kafkatest.Admin, "idle"+shards+".")
		belfry(t, s, "topics", "create", "--shards", shards)
		for role, args := range map[string][]string{"scheduler": nil, "worker": {"--cluster", "prod"}, "server": {"--http", "127.0.0.1:0", "--data", s.Dir + "/data"}} {
			address := fmt.Sprintf("127.0.0.1:%d", site.FreePort(t))
			addresses[role+" with "+shards+" shards"] = address
			start(t, s, role, append([]string{role, "--metrics-addr", address}, args...)...)
		}
	}
	for name, address := range addresses {
		site.Await(t, patience, name, func() bool { return get(address+"/readyz") != "" })
	}
	site.Until(t, time.Now().Add(window/2)) // until the shards are loaded
	before, began := map[string]float64{}, time.Now()
	for name, address := range addresses {
		before[name] = requests(t, address)
	}
	site.Until(t, began.Add(window))
	for name, address := range addresses {
		rate := (requests(t, address) - before[name]) / time.Since(began).Seconds()
		require.Positive(t, rate)
		t.Logf("%s: %.0f requests a second", name, rate)
	}
}

// get returns the body of a successful answer, or "".
func get(url string) string {
	answer, err := new(http.Client).Get("http://" + url)
	if err != nil {
		return ""
	}
	defer func() { _ = answer.Body.Close() }()
	body, err := io.ReadAll(answer.Body)
	if err != nil || answer.StatusCode != http.StatusOK {
		return ""
	}
	return string(body)
}

func requests(t *testing.T, address string) (sum float64) {
	for _, m := range regexp.MustCompile(`(?m)^belfry_kafka_request_duration_e2e_seconds_count\S* (\S+)$`).FindAllStringSubmatch(get(address+"/metrics"), -1) {
		n, err := strconv.ParseFloat(m[1], 64)
		require.NoError(t, err)
		sum += n
	}
	return sum
}

// brokerDies kills a broker that has a replica of every lane. Runs wait for Kafka, and
// none runs twice.
func (w *world) brokerDies(t *testing.T) {
	s := w.as(t, kafkatest.Admin, "three.")
	require.Contains(t, belfry(t, s, "topics", "create", "--shards", "1", "--replication", "3"), "all heartbeat partitions have a replica on the same broker (1, 2, 3)")
	ran := runJob(t, s, s, s)
	require.NoError(t, w.kafka.Kill(1))
	killed := time.Now()
	diagnosed := func() {
		problems := doctor(t, s)
		require.Contains(t, problems["brokers: 3"]+problems["brokers: 2"], "down or unreachable: 2")
		require.Contains(t, problems, "queues")
		require.Contains(t, problems, "schedulers and workers")
		require.Empty(t, problems["settings of three.events"])
	}
	diagnosed()
	site.Await(t, patience, "a run that was due after Kafka went on", func() bool {
		due, err := time.Parse(time.RFC3339, slices.Max(ran()))
		return err == nil && due.After(killed.Add(20*time.Second))
	})
	diagnosed()
	all := slices.Sorted(slices.Values(ran()))
	require.Equal(t, all, slices.Compact(slices.Clone(all)))
	t.Log(belfry(t, s, "explain", "tick"))
}
