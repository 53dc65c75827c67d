package compose

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/cookiejar"
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/test/harness/repo"
	"github.com/belfry-cron/belfry/test/harness/site"
)

const (
	belfry   = "docker compose exec belfry belfry "
	start    = "docker compose up -d --wait"
	override = "compose.override.yaml"
)

const singleJobs = `jobs:
  - {name: who, command: 'mkdir -p data ~/cache && rm -r data && echo "user $(id -u)"'}
  - {name: slow, command: sleep 20}
  - {name: endless, command: sleep 3600}
  - {name: remote, cluster: cluster-b, command: hostname}
`

// single is a folder with the Compose file of docs/operating/docker.md.
type single struct {
	*terminal

	url string
}

func newSingle(t *testing.T) *single {
	s := &single{terminal: newTerminal(t, t.TempDir())}
	port := fmt.Sprint(site.FreePort(t))
	s.url = "http://localhost:" + port
	s.write("compose.yaml", s.block("stop_grace_period", "8080:", port+":", "http://localhost:8080", s.url))
	if _, err := s.try("docker image inspect belfry/up:dev"); err != nil {
		t.Skip("\nNOTHING WAS TESTED: there is no image belfry/up:dev; make images or make images-local builds it")
	}
	s.run("mkdir -m 755 jobs")
	s.write("jobs/jobs.yaml", singleJobs)
	return s
}

// block returns the page's code block that contains text, with pairs of strings replaced.
func (s *single) block(text string, replacements ...string) string {
	return strings.NewReplacer(replacements...).Replace(repo.CodeBlock(s.t, "docs/operating/docker.md", text))
}

func (s *single) write(name, text string) {
	require.NoError(s.t, os.WriteFile(filepath.Join(s.dir, name), []byte(text), 0o644))
}

func (s *single) start() {
	s.run(start)
	s.await(belfry+"jobs", "^who ")
}

func TestSingleContainer(t *testing.T) {
	s := newSingle(t)
	s.write(override, "services: {belfry: {environment: {TZ: Europe/Berlin}}}")
	login := regexp.MustCompile(s.url + `\S+`).FindString(s.run(s.block("belfry open")))
	jar, err := cookiejar.New(nil)
	require.NoError(t, err)
	browser := &http.Client{Jar: jar}
	fetch(t, browser, login, "")
	require.Regexp(t, "scheduled in UTC.*Europe/Berlin", s.run("docker compose logs"))

	s.write("jobs/more.yaml", "jobs: [{name: added, command: echo}]\n")
	s.await(belfry+"jobs", "^added ")
	require.Contains(t, s.run(belfry+"run who --follow"), "user 65532")

	// A run outlasts Docker's default of 10 s, and a new container has the data and the session.
	s.run(belfry + "run slow")
	s.await(belfry+"runs slow", "started")
	s.run(start + " --force-recreate")
	require.Contains(t, s.run(belfry+"runs slow"), "succeeded")
	_, page := fetch(t, browser, s.url+"/jobs", "")
	require.Contains(t, page, "endless")

	s.run(s.block("belfry backup"))
	s.run("docker compose down -v")
	s.run(s.block("belfry restore"))
	require.Contains(t, s.run(belfry+"runs slow"), "succeeded")
	s.run(belfry + "run who --follow")
}

// TestImageStopsInTime uses the defaults of the image and of Docker.
func TestImageStopsInTime(t *testing.T) {
	s := newSingle(t)
	s.write("compose.yaml", `services: {belfry: {image: "belfry/up:dev", volumes: ["./jobs:/etc/belfry/jobs"]}}`)
	s.start()
	require.Contains(t, s.run(belfry+"open"), "http://localhost:8080/")
	s.run(belfry + "run endless")
	s.await(belfry+"runs endless", "started")
	s.run("docker stop $(docker compose ps -q)")
	require.Contains(t, s.run("docker compose ps -a"), "Exited (0)")
}

func TestFoldersOfAnotherUser(t *testing.T) {
	s := newSingle(t)
	const asRoot = `docker run --rm --user 0 -v "$PWD:/work" -w /work --entrypoint sh belfry/up:dev -ec `
	s.run(asRoot + "'mkdir data; chown -R 1234:1234 jobs data; chmod 700 jobs data'")
	defer s.run("docker compose stop; " + asRoot + "'rm -r jobs data'")
	s.run("docker compose up -d")
	s.await("docker compose logs", "/etc/belfry/jobs: permission denied")

	s.write(override, `services: {belfry: {user: "1234:1234"}}`)
	s.run(s.block("chown", "1000", "1234"))
	s.start()
	require.Contains(t, s.run(belfry+"run who --follow"), "user 1234")

	s.write(override, `services: {belfry: {user: "1234:1234", volumes: ["./data:/var/lib/belfry"]}}`)
	s.start()
	require.Contains(t, s.run(belfry+"run who --follow"), "user 1234")
}

// TestHostJoinsContainer connects a worker on this machine's network to the published port.
func TestHostJoinsContainer(t *testing.T) {
	s := newSingle(t)
	address := fmt.Sprint("127.0.0.1:", site.FreePort(t))
	s.write(override, s.block("HOSTS_LISTEN", "9397:", address+":", "cron.example.org:9397", address)+`
  web1:
    image: belfry/worker:dev
    profiles: [host]
    hostname: web1-machine
    network_mode: host
    environment: {BELFRY_METRICS_ADDR: ""}
    volumes: ["./web1.join:/web1.join:ro"]
    entrypoint: [sh, -c, "install -m 600 /web1.join . && exec belfry worker --join web1.join"]
`)
	s.start()
	s.run(s.block("host add") + "chmod 644 web1.join; docker compose up -d web1")
	s.await(belfry+"run remote --follow", "web1-machine")
	s.run(start + " --force-recreate belfry")
	require.Contains(t, s.run(belfry+"run remote --follow"), "web1-machine")
}

func TestCommandInAnotherContainer(t *testing.T) {
	s := newSingle(t)
	s.skipUnlessItBuilds()
	socket := cmp.Or(strings.TrimPrefix(os.Getenv("DOCKER_HOST"), "unix://"), "/var/run/docker.sock")
	group := strings.TrimSpace(s.run("stat -c %g " + socket))
	s.write(override, s.block("group_add", "999", group, "/var/run/docker.sock:", socket+":")+`
  shop:
    image: belfry/worker:dev
    healthcheck: {test: [CMD, "true"]} # with a disabled one, "up --wait" fails in Compose 2.33
    entrypoint: [sleep, infinity]
    volumes: ["./cleanup.sh:/home/belfry/cleanup.sh"]
`)
	s.write("jobs/cleanup.yaml", s.block("docker exec", "shop", s.project+"-shop-1", "10 600", "1 3"))
	s.run("install -m 755 /dev/null cleanup.sh; docker compose build")
	s.start()
	for code, first := range map[string]string{"124": "", "137": "trap '' TERM"} {
		s.write("cleanup.sh", "#!/bin/sh\n"+first+"\necho cleaning\nsleep 4321 &\nwait\n")
		out, err := s.try(belfry + "run cleanup --follow")
		require.Error(t, err, out)
		require.Regexp(t, "(?s)cleaning.*exit code "+code, out)
		processes := s.run("docker compose top shop")
		require.Contains(t, processes, "sleep infinity")
		require.NotContains(t, processes, "sleep 4321")
	}
}

// monitor prints the requests that it gets. Debian's base system includes Perl.
const monitor = `use IO::Socket::INET;
my $server = IO::Socket::INET->new(LocalPort => 8000, Listen => 5);
while (my $client = $server->accept) {
  while (<$client>) { print STDERR; last if $_ eq "\r\n" }
  print $client "HTTP/1.0 204 No Content\r\n\r\n";
}
`

func TestPingOfOutsideMonitor(t *testing.T) {
	s := newSingle(t)
	s.write("monitor.pl", monitor)
	s.write(override, `services:
  monitor:
    image: belfry/worker:dev
    healthcheck: {test: [CMD, "true"]}
    entrypoint: [perl, /monitor.pl]
    volumes: ["./monitor.pl:/monitor.pl"]
`)
	s.write("jobs/alive.yaml", s.block("curl -f", "https://monitor.example.org", "http://monitor:8000", "* * * * *", "@every 5s"))
	s.start()
	s.await("docker compose logs monitor", "GET /ping/YOUR-ID")
	s.await(belfry+"runs alive", "succeeded")
}
