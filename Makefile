# `make` lists the everyday targets, and `make help-all` all of them.

SHELL := /bin/bash
.SHELLFLAGS := -eu -o pipefail -c
.DEFAULT_GOAL := help

GO       ?= go
GOLANGCI := v2.15.0
ACTIONLINT := v1.7.12
GREMLINS := v0.6.0
# The Kafka versions for test-kafka: the latest, and the last with ZooKeeper.
# Each needs a POM in test/harness/kafka/.
KAFKAS   ?= 4.3.1 3.9.2
# The tests that can use real brokers.
ON_KAFKA := ./internal/kafka ./internal/scheduler ./test/e2e/conformance ./test/e2e/api ./test/e2e/compat
# The inputs for each fuzz target. It is a number because Go before 1.27 can
# report the end of a duration as a failure (go.dev/issue/75804).
INPUTS   ?= 20000

# All go commands, also those that tests start, compile with the same flags, so that
# each package is compiled once, whichever clone it is in.
export GOFLAGS := $(filter-out -trimpath,$(shell $(GO) env GOFLAGS 2>/dev/null)) -trimpath

##@ Build

# With less garbage collection, the compiler needs less time.
.PHONY: build
build: ## Build bin/belfry.
	GOGC=400 $(GO) build -o bin/belfry ./cmd/belfry
	@bin/belfry version

.PHONY: demo
demo: build ## Run three example jobs and print the URL of the web interface.
	@test -e jobs.yaml || bin/belfry init >/dev/null
	bin/belfry up --jobs jobs.yaml

# The platforms of `cross`.
PLATFORMS ?= darwin/arm64 linux/arm64

# Without optimisation and debugging information, the compiler finds the same errors sooner.
.PHONY: cross
cross: ## Check that belfry compiles for macOS and arm64; PLATFORMS="darwin/arm64 linux/arm64".
	for platform in $(PLATFORMS); do \
	  CGO_ENABLED=0 GOOS=$${platform%/*} GOARCH=$${platform#*/} \
	    $(GO) build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o /dev/null ./cmd/belfry; \
	done

# The init of virtual machines, which the program carries; the source is the
# folder of that name.
GUEST ?= internal/worker/executor/microvm/guest

.PHONY: guest
guest: ## Build the init of virtual machines anew; commit the result.
	CGO_ENABLED=0 GOOS=linux GOARCH=amd64 GOAMD64=v1 GOFLAGS= $(GO) build -trimpath -buildvcs=false \
	  -ldflags '-s -w -buildid=' -o $(GUEST).bin ./internal/worker/executor/microvm/guest
	gzip -9nc $(GUEST).bin >$(GUEST).gz
	rm $(GUEST).bin

.PHONY: clean
clean: ## Remove binaries and data, but keep the downloaded jars.
	find bin -mindepth 1 ! -name '*.sh' -delete
	rm -rf belfry-data test/harness/kafka/target

##@ Test

# Tests that start belfry use the binary of `build`.
WITH_BINARY := BELFRY_TEST_BINARY=$(CURDIR)/bin/belfry
# Many tests wait for processes, so more of them run at a time than there are cores.
# go vet would analyse all dependencies again; `lint` runs its checks.
# The tests and the compiler have small heaps, so the default GOGC costs them a third of their time.
CACHED := env GOGC=400 $(GO) test -vet=off -p 4 -parallel 4 -timeout 30m
GOTEST := $(CACHED) -count=1
# go repeats a test if its code has changed, or a file or variable that it has read, or the
# binary. It does not see what other programs read, and these tests hand them the tree.
UNCACHED := ./docs

# The packages with tests in virtual time. The tag synctests makes the Kafka client and
# the fake broker support testing/synctest.
QUICK_VIRTUAL := ./internal/kafka ./internal/worker
LONG_VIRTUAL  := ./test/sim/virtual
VIRTUAL       := $(QUICK_VIRTUAL) $(LONG_VIRTUAL)

# `test` runs a sample of these packages, and test-long all of their tests. The sample has a tenth of
# the generated inputs and a few scripts. It leaves out floods, and tests that need many inputs.
SAMPLED := $(addprefix ./internal/,cli kafka/broker server/history $(addprefix core/,claim importer job lint member schedule shard))
NOT_IN_SAMPLE := Mutated|WrittenJobsAreReadBack|ItemsAreAsTheWholeFile|NamesKeepTheDays|TwoHistoriesAgree|HintsAreAccepted
NOT_IN_SAMPLE := $(NOT_IN_SAMPLE)|Thousand|TooMany|AreBounded|ABoundOn|LongFiles|LongCycle|HostileFiles
NOT_IN_SAMPLE := $(NOT_IN_SAMPLE)|Kill9|DamageAnywhere|NoRequestEnds|MaxSize|LargeSegments|FullDisk|CannotReadThePassword
NOT_IN_SAMPLE := $(NOT_IN_SAMPLE)|AReturnedSchedulerCounts|AsWithSystemd|KilledWhileFolding|CleanerKeepsWhatReadersSee
# `make test SAMPLE=` leaves the sample out, for when test-long follows.
SAMPLE ?= quick-sample

# Only test-long runs these. The tests of internal/worker run there in real time, on real sockets and with real commands.
LONG := ./test/... ./tools/... ./deploy ./examples/... ./cmd/... \
  $(addprefix ./internal/,admin app server/web worker worker/executor/exec worker/executor/microvm)
# Of those, these judge lateness, so they run after the others.
LONG_TIMED     := ./test/e2e/hostile
LONG_COMPUTING := ./test/sim ./test/sim/model $(filter ./internal/core/%,$(SAMPLED))
# These skip all tests unless their own target runs them, so nothing else links them.
OWN_TARGET := $(addprefix ./test/e2e/,acls alerts clients compose containers cron hosts kubernetes/... oauth release services systemd)

# $(call except,A,B) lists the packages of the patterns A that have tests and are not in B.
tested = $(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(1))
except = $(filter-out $(call tested,$(2)),$(call tested,$(1)))

.PHONY: test quick-real quick-sample quick-uncached quick-virtual quick-client
test: build ## Run the quick tests; they only need Go.
	@$(MAKE) --no-print-directory -k -j2 quick-real $(SAMPLE) quick-virtual quick-uncached quick-client
quick-real:
	@$(WITH_BINARY) $(CACHED) $(call except,./...,$(LONG) $(SAMPLED) $(VIRTUAL) $(UNCACHED))
# With -short, rapid makes a fifth of RAPID_CHECKS.
quick-sample:
	@$(WITH_BINARY) RAPID_CHECKS=50 $(CACHED) -short -skip '$(NOT_IN_SAMPLE)' $(SAMPLED)
quick-uncached:
	@$(WITH_BINARY) $(GOTEST) $(UNCACHED)
quick-virtual:
	@$(CACHED) -p 2 -tags synctests $(QUICK_VIRTUAL)
quick-client:
	@cd client && $(WITH_BINARY) $(CACHED) ./...

# Tests that only compute get the time that the others leave.
.PHONY: test-long long-waiting long-computing long-virtual
test-long: build ## Run the slow tests: floods, simulations, whole processes, upgrades; they need Go and the git history.
	@$(MAKE) --no-print-directory -k -j3 long-waiting long-computing long-virtual
long-waiting:
	@$(WITH_BINARY) $(GOTEST) -p 6 $(call except,./test/e2e/...,$(LONG_TIMED) $(OWN_TARGET)) ./internal/worker || failed=1; \
	$(WITH_BINARY) $(GOTEST) $(call except,$(SAMPLED) $(LONG),./test/e2e/... $(LONG_COMPUTING) $(VIRTUAL)) || failed=1; \
	$(WITH_BINARY) $(GOTEST) $(LONG_TIMED); \
	exit $${failed:-0}
long-computing:
	nice $(GOTEST) -p 2 $(LONG_COMPUTING)
long-virtual:
	nice $(GOTEST) -tags synctests $(LONG_VIRTUAL)

# The suites of test-all, in groups that need the same programs. `make help-all` names those.
ALL_go         := lint tidy-check typecheck-darwin test test-long cross fuzz race-short sim
ALL_kafka      := test-kafka test-acceptance test-worker test-pingpong test-actions test-clients test-acls test-hosts test-oauth test-services test-exporters
ALL_faults     := test-clusters test-chaos chaos-short hostile test-mirror
ALL_monitoring := test-alerts test-hour test-dashboards
ALL_programs   := test-web test-api test-pipeline test-cron test-beside-cron test-mail test-release
ALL_machines   := test-microvm test-systemd
ALL_containers := test-ship test-containers images test-compose
ALL_kubernetes := images-test kubernetes test-kubernetes test-kubernetes-jobs kubernetes-down
PARTS ?= go kafka faults monitoring programs machines containers kubernetes

.PHONY: test-all
test-all: ## Run every suite (hours, as root); PARTS="go kafka faults monitoring programs machines containers kubernetes".
	@failed=; \
	for suite in $(foreach part,$(PARTS),$(or $(ALL_$(part)),$(error PARTS: there is no part "$(part)"))); do \
	  echo "=== make $$suite"; \
	  $(MAKE) --no-print-directory $$suite || failed="$$failed $$suite"; \
	done; \
	test -z "$$failed" || { echo "=== failed:$$failed" >&2; exit 1; }

.PHONY: race
race: build ## Run the quick and the slow tests with the race detector (slow; needs cgo).
	$(WITH_BINARY) $(GO) test -count=1 -race -timeout 1h ./...
	$(GO) test -count=1 -race -timeout 1h -tags synctests $(VIRTUAL)

# The packages that start goroutines. internal/worker/executor is only tested by
# `race`, because its tests take minutes.
RACED := ./internal/app ./internal/kafka/broker ./internal/kafka ./internal/worker/keeper ./internal/scheduler ./internal/worker

.PHONY: race-short
race-short: ## Run the tests of concurrent packages with the race detector (needs cgo).
	CGO_ENABLED=1 $(GOTEST) -race $(RACED)

# Only compiles what race-short runs.
.PHONY: race-build
race-build:
	CGO_ENABLED=1 $(GO) list -race -test -export $(RACED) >/dev/null

.PHONY: fuzz
fuzz: ## Give each fuzz target INPUTS (20000) inputs.
	@grep -rlE '^func Fuzz' --include='*_test.go' internal | while read -r file; do \
	  for target in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' "$$file"); do \
	    echo "== $$(dirname "$$file") $$target"; \
	    $(GO) test -run '^$$' -fuzz "^$$target\$$" -fuzztime $(INPUTS)x -fuzzminimizetime 100x "./$$(dirname "$$file")" </dev/null; \
	  done; \
	done

# The files for `mutation`.
FILES ?= $(addprefix internal/core/,claim/fair.go needs/evaluate.go admission/rules.go admission/deadline.go admission/arrival.go admission/place.go)

.PHONY: mutation
mutation: ## List the changes to deciding code that no test notices (about ten minutes a file); FILES=internal/core/shard/due.go.
	GOBIN="$(CURDIR)/bin" $(GO) install github.com/go-gremlins/gremlins/cmd/gremlins@$(GREMLINS)
	tools/mutation-test bin/gremlins $(FILES)

# The number of simulations for `sim`.
SEEDS ?= 1000

.PHONY: sim
sim: ## Run SEEDS (1000) simulations with faults; stop at the first broken promise.
	$(GO) run ./test/sim/run -seeds $(SEEDS)

.PHONY: sim-day
sim-day: ## Simulate 1,000 jobs for a day.
	$(GO) run ./test/sim/run -day -seeds 1

.PHONY: sim-traffic
sim-traffic: ## Measure the traffic of a worker and a scheduler among 20 to 2,000 workers.
	$(GO) test -count=1 -v -run Traffic ./test/sim/traffic/

.PHONY: virtual-day
virtual-day: ## Run real schedulers and workers with faults for a day of virtual time (9 minutes); SEED=7.
	SPAN=24h $(GO) test -count=1 -tags synctests -timeout 1h -v -run Hours ./test/sim/virtual/ | grep -E 'seed|^(---|ok|FAIL|panic)'

.PHONY: test-kafka
test-kafka: build ## Run tests on real Kafka; KAFKAS="4.3.1 3.9.2", or BELFRY_TEST_BROKERS.
	@$(WITH_BINARY) tools/test-kafka "$(KAFKAS)" $(ON_KAFKA)

.PHONY: test-kafka-latest
test-kafka-latest: ## The same on the latest Kafka only.
	@$(MAKE) --no-print-directory test-kafka KAFKAS=$(firstword $(KAFKAS))

# The worker for test-worker; Belfry's own if empty.
CMD ?=

.PHONY: test-microvm
test-microvm: ## Commands in real virtual machines, emulated: no KVM is needed (apt: qemu-system-x86; fetches a kernel).
	tools/microvm-parts bin/microvm
	BELFRY_TEST_MICROVM=$(CURDIR)/bin/microvm BELFRY_TEST_VMM=$(or $(VMM),emulation) \
	  $(GO) test -count=1 -timeout 20m -v -run 'Probe|Conformance|Real' ./internal/worker/executor/microvm/

.PHONY: test-containers
test-containers: build ## Runs in containers, on an engine that the tests start; needs root and Java (apt: docker.io busybox-static).
	$(WITH_BINARY) BELFRY_TEST_CONTAINERS=$(or $(ENGINE),docker) \
	  $(GO) test -count=1 -p 1 -timeout 20m -v ./internal/worker/executor/container/ ./test/e2e/containers/

.PHONY: test-firecracker
test-firecracker: ## The same with Firecracker, which must be in PATH, on a host with KVM; VMM=qemu for QEMU there.
	@test -w /dev/kvm || { echo "/dev/kvm is not there, or not for this user" >&2; exit 1; }
	@$(MAKE) test-microvm VMM=$(or $(VMM),firecracker)

.PHONY: test-systemd
test-systemd: build ## Start, restart and upgrade the systemd units in an emulated Debian (root; apt: qemu-system-x86 debootstrap e2fsprogs).
	tools/microvm-parts bin/microvm
	tools/debian-root bin/systemd
	$(WITH_BINARY) BELFRY_TEST_SYSTEMD=$(CURDIR)/bin $(GO) test -count=1 -timeout 30m -v ./test/e2e/systemd/

.PHONY: test-worker
test-worker: ## Test whether a worker follows docs/protocol.md; CMD="python3 examples/worker-python/worker.py".
	BELFRY_TEST_KAFKA=$(firstword $(KAFKAS)) BELFRY_TEST_WORKER='$(CMD)' $(GO) test -count=1 -timeout 20m -v ./test/e2e/worker/

# The folder that contains openapi-python-client and schemathesis.
PYTHON_BIN ?= venv/bin

.PHONY: test-api
test-api: ## Test the API with a generated client and schemathesis; PYTHON_BIN=venv/bin.
	BELFRY_TEST_PYTHON=$(abspath $(PYTHON_BIN)) $(GO) test -count=1 -timeout 20m -v ./test/e2e/api/

# Flags for `promises`.
PROMISES ?=

.PHONY: promises
promises: ## Run the test of each promise in docs/promises.md and print its result; PROMISES=-all includes the slow ones.
	$(GO) run ./tools/promises $(PROMISES)

.PHONY: soak
soak: ## Load real Kafka for 10 minutes with faults and check all runs; SOAK="-for 1h -rate 100".
	$(GO) run ./test/faults/soak $(SOAK)

# An experiment of test/faults/chaos/experiments, or several; all if empty. Each is run in
# pairs of arms, attacked and not: with PAIRS=0, in as many as it asks for.
EXPERIMENT ?=
PAIRS ?= 0

.PHONY: chaos
chaos: ## Break Kafka and Belfry on purpose and see who feels it; EXPERIMENT=broker-killed PAIRS=5 CHAOS=-short (root; apt: iproute2 iptables libfaketime prometheus prometheus-alertmanager).
	$(GO) run ./test/faults/chaos -pairs $(PAIRS) $(CHAOS) $(EXPERIMENT)

.PHONY: test-chaos
test-chaos: ## Test that each attack takes effect and is undone (root).
	BELFRY_TEST_CHAOS=1 $(GO) test -count=1 -timeout 30m -v -run Attack ./test/faults/chaos/

.PHONY: chaos-containers
chaos-containers: ## Stop, kill and pause the containers of Kafka and ZooKeeper (20 minutes); first: make images IMAGES="kafka-zookeeper scheduler worker".
	BELFRY_TEST_COMPOSE="$(COMPOSE)" BELFRY_TEST_CONTAINERS=$(CURDIR)/bin/containers.md $(GO) test -count=1 -timeout 1h -v -run Containers ./test/e2e/compose/

.PHONY: chaos-heal
chaos-heal: ## Remove what a killed `make chaos` left.
	$(GO) run ./test/faults/chaos heal

.PHONY: chaos-short
chaos-short: build ## Three experiments in short form, in under five minutes.
	rm -rf bin/chaos-short # chaos would reuse the figures of an earlier build
	$(WITH_BINARY) $(GO) run ./test/faults/chaos -out bin/chaos-short -pairs 1 -short -busy broker-killed scheduler-killed worker-killed

.PHONY: test-mirror
test-mirror: build ## Move between two Kafkas, and recover from MirrorMaker's copy (Java, Maven).
	$(WITH_BINARY) $(GO) run ./test/faults/verify/mirror move

# The duration of `hostile`.
FOR ?= 10m

.PHONY: hostile
hostile: ## Send malformed records to all topics for FOR (10m); SEED=7 KINDS=garbage,stranger.
	SEED=$(SEED) FOR=$(FOR) KINDS=$(KINDS) $(GO) test -count=1 -timeout 3h -v -run NothingThatIsSent ./test/e2e/hostile/

# The alerts that test-alerts causes; all if empty.
ALERTS ?=

.PHONY: test-alerts
test-alerts: ## Cause faults on real Kafka and wait for the alerts (30 minutes); ALERTS="BrokerDown|NoScheduler" (apt: prometheus prometheus-alertmanager).
	BELFRY_TEST_ALERTS=1 $(GO) test -count=1 -timeout 2h -v -run 'Alerts/($(ALERTS))' ./test/e2e/alerts/

.PHONY: test-hour
test-hour: ## Work on real Kafka for an hour without faults; nobody may be paged.
	BELFRY_TEST_ALERTS=1 $(GO) test -count=1 -timeout 2h -v -run QuietHour ./test/e2e/alerts/

.PHONY: test-acceptance
test-acceptance: build ## Use each main feature on real Kafka with the least rights.
	$(WITH_BINARY) BELFRY_TEST_ACCEPTANCE=$(firstword $(KAFKAS)) $(GOTEST) -v -run LeastRights ./test/e2e/acceptance/

.PHONY: test-acls
test-acls: ## Test the rights that `belfry acls` grants on real Kafka, from the oldest version that Belfry supports to the latest.
	BELFRY_TEST_ACLS=1 $(GO) test -count=1 -timeout 20m -v ./test/e2e/acls/

.PHONY: test-hosts
test-hosts: build ## Take three hosts in network namespaces from cron to Belfry, with `up` and with real Kafka (root; apt: iproute2).
	$(WITH_BINARY) BELFRY_TEST_HOSTS=1 $(GO) test -count=1 -timeout 20m -v -skip BesideCron ./test/e2e/hosts/

.PHONY: test-beside-cron
test-beside-cron: ## Run one crontab under Debian's cron and under a static build, through a network cut and restarts (7 minutes; root; apt: cron iproute2).
	CGO_ENABLED=0 $(GO) build -o bin/belfry-static ./cmd/belfry
	BELFRY_TEST_BINARY=$(CURDIR)/bin/belfry-static BELFRY_TEST_HOSTS=1 $(GOTEST) -v -run BesideCron ./test/e2e/hosts/

.PHONY: test-actions
test-actions: build ## Count the messages and calls of 10,000 due times on real Kafka, with members and brokers killed and frozen (3 minutes).
	$(WITH_BINARY) BELFRY_TEST_ACTIONS=$(firstword $(KAFKAS)) $(GO) test -count=1 -v -run OnRealKafka ./test/e2e/actions/

.PHONY: test-clients
test-clients: build ## Read jobs' messages with librdkafka, kafka-python and KafkaJS, and set timers with Java's client and librdkafka (apt: kcat python3-venv npm default-jdk-headless maven).
	python3 -m venv bin/clients
	bin/clients/bin/pip install --quiet kafka-python==3.0.13 confluent-kafka==2.16.2
	npm install --silent --ignore-scripts --prefix bin/clients kafkajs@2.2.4
	$(WITH_BINARY) BELFRY_TEST_CLIENTS=$(CURDIR)/bin/clients $(GOTEST) -v ./test/e2e/clients/

.PHONY: test-oauth
test-oauth: ## Test OAUTHBEARER on real Kafka, with tokens that expire under load.
	BELFRY_TEST_OAUTH=1 $(GO) test -count=1 -v ./test/e2e/oauth/

.PHONY: test-services
test-services: ## Test the topic rules of managed services on real Kafka, and count idle requests (needs javac).
	BELFRY_TEST_SERVICES=1 $(GO) test -count=1 -v ./test/e2e/services/

.PHONY: test-dashboards
test-dashboards: ## Run the query of each dashboard panel on real data and draw the dashboards in bin/dashboards; DASHBOARDS=3.9.2 for ZooKeeper (apt: prometheus prometheus-alertmanager prometheus-node-exporter prometheus-blackbox-exporter).
	BELFRY_PICTURES=$(CURDIR)/bin/dashboards BELFRY_TEST_DASHBOARDS=$(or $(DASHBOARDS),$(firstword $(KAFKAS))) $(GO) test -count=1 -v -run Panels ./tools/dashboards/

.PHONY: test-exporters
test-exporters: ## Test deploy/jmx with real brokers and ZooKeeper.
	BELFRY_TEST_EXPORTERS=1 $(GO) test -count=1 -v -run Exporters ./test/harness/kafka/

.PHONY: test-clusters
test-clusters: ## Test that the harness starts, stops and cuts off real brokers (root to cut one off).
	BELFRY_TEST_CLUSTERS=1 $(GO) test -count=1 -timeout 20m -v -run 'Clusters|CutOff' ./test/harness/kafka/

.PHONY: test-cron
test-cron: ## Compare schedules with Debian's cron (root; apt: cron libfaketime tzdata).
	BELFRY_TEST_CRON=1 $(GO) test -count=1 -timeout 30m ./test/e2e/cron/...

.PHONY: test-web
test-web: ## Test the web interface in a headless browser (apt: chromium).
	BELFRY_TEST_WEB=1 $(GO) test -count=1 -timeout 30m -v -run 'InABrowser|Keys|Asked|TooLate|Live|Up' ./internal/server/web/ | grep -vE '^(=== |\s+[a-z_]+_test.go.*INFO)'

.PHONY: test-web-short
test-web-short: build ## Log in, run a job and pause it in a headless browser (apt: chromium).
	$(WITH_BINARY) BELFRY_TEST_WEB=1 $(GOTEST) -v -run '^TestUpInABrowser$$' ./internal/server/web/

.PHONY: test-mail
test-mail: ## Test e-mail on a real Exim that only queues it (apt: exim4-daemon-light; run as root).
	BELFRY_TEST_EXIM=/usr/sbin/exim4 $(GO) test -count=1 -v -run Exim ./internal/server/notify/

.PHONY: screenshots
screenshots: ## Update the pictures of docs/web.md (apt: chromium).
	mkdir -p docs/web
	BELFRY_TEST_WEB=1 BELFRY_SCREENSHOTS='$(CURDIR)/docs/web' $(GO) test -count=1 -timeout 10m -v -run Screenshots ./internal/server/web/

##@ Check

# The Go modules that lint and tidy-check cover.
MODULES := . client test/bench/river

.PHONY: lint
lint: bin/golangci-lint-$(GOLANGCI) ## Run golangci-lint, and check the GitHub workflows.
	for module in $(MODULES); do (cd $$module && "$(CURDIR)/$<" run ./...); done
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT)

# Built from source, so that the checksums of the module proxy protect it. This
# takes a few minutes.
bin/golangci-lint-$(GOLANGCI):
	GOGC=400 GOBIN="$(CURDIR)/bin" $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI)
	mv bin/golangci-lint $@

.PHONY: fmt
fmt: bin/golangci-lint-$(GOLANGCI) ## Format all Go files (gofumpt, goimports).
	$< fmt ./...

.PHONY: typecheck-darwin
typecheck-darwin: ## Check that all code and all tests compile for macOS.
	$(GO) run ./tools/typecheck darwin/arm64 ./...

.PHONY: tidy-check
tidy-check: ## Fail if go.mod or go.sum is not tidy, or a module was modified.
	for module in $(MODULES); do $(GO) -C $$module mod tidy -diff; $(GO) -C $$module mod verify; done

##@ Try it

.PHONY: cluster
cluster: ## Start three Kafka brokers in the background and print their addresses.
	$(GO) run ./test/harness/kafka/cluster up --watched

# The broker for the next three targets: 1, 2 or 3.
BROKER ?=

.PHONY: cluster-stop cluster-kill cluster-start
cluster-stop: ## Stop one of them with SIGTERM; BROKER=2.
cluster-kill: ## Kill one of them; BROKER=2.
cluster-start: ## Start it again on its data; BROKER=2.
cluster-stop cluster-kill cluster-start:
	$(GO) run ./test/harness/kafka/cluster $(@:cluster-%=%) $(BROKER)

.PHONY: cluster-down
cluster-down: ## Stop all; data and logs stay in test/harness/kafka/target.
	$(GO) run ./test/harness/kafka/cluster down

.PHONY: observe
observe: ## Start Prometheus, Alertmanager and a fake PagerDuty for `make cluster` and the verification producer; OBSERVE="--workers host:port,…".
	$(GO) run ./test/harness/observe/run $(OBSERVE)

.PHONY: oncall
oncall: ## Print on-call figures from the alerts that Prometheus has kept; ONCALL="-prometheus http://host:9090 -for 4w".
	$(GO) run ./tools/oncall $(ONCALL)

##@ Ship

# The images, their tag, and the profiles of deploy/compose: small or full, and
# with full also observability and grafana. KAFKA=zookeeper starts Kafka 3.9.
IMAGES  ?= kafka scheduler server worker pingpong
TAG     ?= dev
ARCH    :=
PROFILE ?= full
KAFKA   ?=
# Compose v2 if installed, otherwise docker-compose 1.29.
COMPOSE ?= $(shell docker compose version >/dev/null 2>&1 && echo docker compose || echo docker-compose)
UP      := TAG=$(TAG) $(COMPOSE) -p belfry -f deploy/compose/compose.yaml $(if $(KAFKA),-f deploy/compose/$(KAFKA).yaml) $(PROFILE:%=--profile %)

.PHONY: images
images: ## Build the Docker images; IMAGES="scheduler worker" TAG=dev ARCH=arm64.
	@for target in $(IMAGES); do \
	  DOCKER_BUILDKIT=1 docker build $(ARCH:%=--platform linux/%) -f deploy/docker/Dockerfile --target $$target -t belfry/$$target:$(TAG) \
	    --build-arg REVISION=$$(git rev-parse HEAD) --build-arg VERSION=$(TAG) .; \
	done

# The registry that the charts name by default. Nothing is published there.
CHART_REGISTRY := ghcr.io/belfry-cron

.PHONY: images-kind
images-kind: ## Load the built images into a cluster of kind, under the names that the charts use.
	for image in $(IMAGES:%=%:$(TAG)); do \
	  docker tag belfry/$$image $(CHART_REGISTRY)/$$image; kind load docker-image $(CHART_REGISTRY)/$$image; \
	done

.PHONY: images-push
images-push: ## Push the built images; REGISTRY=registry.example.org/belfry.
	$(if $(REGISTRY),,$(error name the registry, as in REGISTRY=registry.example.org/belfry))
	for image in $(IMAGES:%=%:$(TAG)); do \
	  docker tag belfry/$$image $(REGISTRY)/$$image; docker push $(REGISTRY)/$$image; \
	done

.PHONY: images-test
images-test: ## Build the images that test-kubernetes needs, as images-local does.
	@$(MAKE) --no-print-directory images-local IMAGES="$(IMAGES) worker-spark pipeline-web postgres"

.PHONY: images-local
images-local: ## Build them without an image registry (root; apt: docker.io debootstrap).
	TARGETS="$(IMAGES)" TAG=$(TAG) tools/images-local

.PHONY: up
up: deploy/compose/secrets/session-key deploy/compose/secrets/pagerduty-key ## Start Belfry and Kafka in containers; PROFILE=small starts one of each; PROFILE="full observability grafana" KAFKA=zookeeper.
	$(UP) up -d

.PHONY: down
down: ## Stop them; DATA=gone also removes their data.
	$(UP) --profile full --profile small --profile pipeline --profile observability --profile grafana down --remove-orphans $(if $(filter gone,$(DATA)),-v)

.PHONY: logs
logs: ## Follow the logs of the containers.
	$(UP) logs -f --tail 100

deploy/compose/secrets/session-key:
	head -c 32 /dev/urandom > $@

# An empty file that can be replaced by a PagerDuty key (docs/pagerduty.md).
deploy/compose/secrets/pagerduty-key:
	touch $@

.PHONY: test-compose
test-compose: build deploy/compose/secrets/session-key ## Use each main feature in the containers, and kill a scheduler and a broker.
	$(WITH_BINARY) BELFRY_TEST_COMPOSE="$(COMPOSE)" $(GOTEST) -v -run Compose ./test/e2e/acceptance/
	BELFRY_TEST_COMPOSE="$(COMPOSE)" $(GO) test -count=1 -timeout 30m -v ./test/e2e/compose/

# Where test/e2e/kubernetes/node keeps its programs and data.
KUBERNETES ?= $(CURDIR)/bin/kubernetes

.PHONY: kubernetes
kubernetes: ## Start a Kubernetes node on this machine, with the images (root; test/e2e/kubernetes/node/node --help).
	KUBERNETES=$(KUBERNETES) test/e2e/kubernetes/node/node up

.PHONY: kubernetes-down
kubernetes-down: ## Remove it.
	KUBERNETES=$(KUBERNETES) test/e2e/kubernetes/node/node down

.PHONY: test-kubernetes
test-kubernetes: build ## Test the charts on that node, or on that of KUBECONFIG: each main feature, and pods deleted, evicted, killed and upgraded.
	KUBECONFIG=$${KUBECONFIG:-$(KUBERNETES)/run/kubeconfig} PATH=$(KUBERNETES)/bin:$$PATH $(WITH_BINARY) BELFRY_TEST_KUBERNETES=1 \
	  $(GO) test -count=1 -p 1 -timeout 1h -v -skip '^TestUp$$' ./test/e2e/acceptance/ ./test/e2e/kubernetes/

.PHONY: test-kubernetes-jobs
test-kubernetes-jobs: build ## Run jobs as Kubernetes Jobs on that node, with workers killed and frozen; it needs Java and no images.
	KUBECONFIG=$(KUBERNETES)/run/kubeconfig PATH=$(KUBERNETES)/bin:$$PATH $(WITH_BINARY) BELFRY_TEST_KUBERNETES_JOBS=1 \
	  $(GO) test -count=1 -parallel 6 -timeout 20m -v ./test/e2e/kubernetes/jobs/

.PHONY: test-pingpong
test-pingpong: ## Test examples/pingpong with 10,000 events and faults on real Kafka.
	BELFRY_TEST_KAFKA=$(firstword $(KAFKAS)) PINGPONG_REQUESTS=10000 $(GO) test -count=1 -timeout 20m -v -run OnKafka ./examples/pingpong/

.PHONY: test-pipeline
test-pipeline: examples/pipeline/jars ## A day of examples/pipeline on real Kafka, Spark and PostgreSQL, with a worker killed, PostgreSQL restarted and a slow processor (apt: postgresql); PYTHON_BIN=venv/bin.
	BELFRY_TEST_PIPELINE=$(abspath $(PYTHON_BIN)) $(GO) test -count=1 -timeout 2h -v ./test/e2e/pipeline/

examples/pipeline/jars:
	mvn -q -B -f examples/pipeline/pom.xml dependency:copy-dependencies -DoutputDirectory=jars

.PHONY: test-ship
test-ship: ## Check the files in deploy/: charts, scripts, units, workflows, Terraform.
	$(GO) test -count=1 -v ./deploy/...

.PHONY: test-release
test-release: ## Build the archive, the deb and the rpm, install them and `go install` in temporary folders, and run a job; needs goreleaser (apt: rpm man-db zsh fish).
	BELFRY_TEST_RELEASE=1 $(GO) test -count=1 -timeout 30m -v ./test/e2e/release/

##@ Measure

.PHONY: bench
bench: ## Measure the goals of docs/performance.md; BENCH="-only cost -baseline FILE" or "-short".
	$(GO) run ./test/bench $(BENCH)

.PHONY: bench-core
bench-core: ## Measure lateness on real Kafka, also when a scheduler fails.
	$(GO) run ./test/faults/failover -kafka $(firstword $(KAFKAS)) -faults scheduler -brokers 1 -rounds 3 $(FAILOVER)

.PHONY: bench-failover
bench-failover: ## Measure the effect of broker failures (hours); FAILOVER="-rounds 1 -brokers 1 -faults kill,freeze".
	$(GO) run ./test/faults/failover $(FAILOVER)

.PHONY: bench-microvm
bench-microvm: ## Compare a run in a virtual machine with a bare boot; VMM=firecracker (apt: qemu-system-x86; fetches a kernel).
	tools/microvm-parts bin/microvm
	BELFRY_TEST_MICROVM=$(CURDIR)/bin/microvm BELFRY_TEST_VMM=$(or $(VMM),emulation) \
	  $(GO) test -run '^$$' -bench Run -benchtime 10x -timeout 20m ./internal/worker/executor/microvm/
	BELFRY_TEST_MICROVM=$(CURDIR)/bin/microvm BELFRY_TEST_VMM=$(or $(VMM),emulation) \
	  $(GO) test -run '^$$' -bench Cgroups -benchtime 1x -timeout 20m ./internal/worker/executor/microvm/

.PHONY: bench-containers
bench-containers: ## Compare a run in a container with docker run; needs what test-containers needs.
	BELFRY_TEST_CONTAINERS=docker $(GO) test -run '^$$' -bench Run -benchtime 30x ./internal/worker/executor/container/

.PHONY: bench-schedule
bench-schedule: ## Compare the speed of schedules with other Go libraries.
	$(GO) -C test/bench/schedule run .

.PHONY: bench-river
bench-river: ## Measure river's scheduled jobs on a temporary PostgreSQL, to compare with timers; RIVER="-pending 5000000" (apt: postgresql).
	$(GO) -C test/bench/river run . $(RIVER)

# The number of runs for bench-history. Ten million take ten minutes to create;
# BELFRY_BENCH_HISTORY names a folder in which to keep them.
RUNS ?= 1000000

.PHONY: bench-history
bench-history: ## Measure the run history with RUNS (1000000) runs.
	$(GO) test -run '^$$' -bench Fold -benchtime 1000000x -timeout 1h ./internal/server/history/
	BELFRY_BENCH_RUNS=$(RUNS) $(GO) test -run '^$$' -bench Questions -benchtime 100x -timeout 3h ./internal/server/history/

.PHONY: bench-longrun
bench-longrun: ## Print memory and disk of the embedded broker over ten million runs (an hour); BELFRY_BENCH_FOR=5m ends earlier.
	$(GO) test -run '^$$' -bench LongRun -benchtime 10000000x -timeout 6h ./internal/kafka/broker/

.PHONY: bench-live
bench-live: ## How soon a browser shows a line, and the memory of a server with 1,000 listeners; needs chromium and a Kafka (Java, Maven).
	$(GO) run ./test/bench/live

EVERYDAY := demo build test lint fmt test-long test-kafka test-web test-all bench clean help-all

##@ Help

.PHONY: help help-all
help:
	@for target in $(EVERYDAY); do \
	  printf '  make %-11s %s\n' $$target "$$(sed -n "s/^$$target:.*## //p" $(firstword $(MAKEFILE_LIST)))"; \
	done
help-all: ## List all targets.
	@awk 'BEGIN { FS = ":.*## " } \
	  /^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(firstword $(MAKEFILE_LIST))
	@echo
