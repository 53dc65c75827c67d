##@ Test

# go repeats a test if its code has changed, or a file or variable that it has read, or the
# binary. It does not see what other programs read, and the tests of docs hand them the tree.
# Nor does it see the time zone data of the host.
UNCACHED := ./docs ./internal/core/time/tzdata

# The packages with tests in virtual time. The tag synctests makes the Kafka client and
# the fake broker support testing/synctest.
QUICK_VIRTUAL := ./internal/kafka/txn ./internal/worker
LONG_VIRTUAL  := ./test/sim/virtual
VIRTUAL       := $(QUICK_VIRTUAL) $(LONG_VIRTUAL)

# `test` runs a sample of these packages, and test-long all of their tests. The sample has a tenth of
# the generated inputs and a few scripts. It leaves out the tests that call repo.Slow.
SAMPLED := $(addprefix ./internal/,admin cli kafka/broker recovery server/history $(addprefix core/,claim importer job jobfile lint member schedule shard))

# The packages that `test` and `test-long` leave out. The gate sets this, so that it runs each package once:
# with the race detector, or else in full, or else in `test`.
EXCEPT ?=
NOT_IN_GATE_QUICK = $(RACED) $(addprefix ./internal/,admin cli server/history core/claim/... core/shard)

# Only test-long runs these. The tests of internal/worker run there in real time, on real sockets and with real commands.
LONG := ./test/... ./tools/... ./deploy ./examples/... ./cmd/... \
  $(addprefix ./internal/,app/... server/web worker worker/executor/exec worker/executor/microvm)
# Of those, these judge lateness, so they run after the others.
LONG_TIMED     := ./test/e2e/hostile
LONG_COMPUTING := ./test/sim ./test/sim/model ./test/sim/health ./test/spec $(filter ./internal/core/%,$(SAMPLED))
# These skip all tests unless their own suite runs them, so nothing else links them.
OWN_SUITE := $(addprefix ./test/e2e/,acls alerts clients compose containers cron firststart hosts kubernetes/... login oauth recipes release services systemd workflows)

# $(call except,A,B) lists the packages of the patterns A that have tests and are not in B.
tested = $(shell $(GO) list -e -f '{{if or .TestGoFiles .XTestGoFiles}}{{.ImportPath}}{{end}}' $(1))
except = $(filter-out $(call tested,$(2) $(EXCEPT)),$(call tested,$(1)))

.PHONY: test quick-real quick-sample quick-uncached quick-virtual quick-client
test: build ## Run the quick tests; they only need Go.
	@$(MAKE) --no-print-directory -k -j2 quick-real quick-sample quick-virtual quick-uncached quick-client
quick-real:
	@$(WITH_BINARY) $(CACHED) $(call except,./...,$(LONG) $(SAMPLED) $(VIRTUAL) $(UNCACHED))
# With -short, rapid makes a fifth of RAPID_CHECKS.
quick-sample:
	@$(WITH_BINARY) RAPID_CHECKS=50 $(CACHED) -short $(call except,$(SAMPLED),$(UNCACHED))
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
	@$(WITH_BINARY) $(GOTEST) -p 6 $(call except,./test/e2e/... ./internal/worker,$(LONG_TIMED) $(OWN_SUITE)) || failed=1; \
	$(WITH_BINARY) $(GOTEST) $(call except,$(SAMPLED) $(LONG),./test/e2e/... $(LONG_COMPUTING) $(VIRTUAL)) || failed=1; \
	[ -n "$${BELFRY_TEST_SAMPLE:-}" ] || $(WITH_BINARY) $(GOTEST) $(LONG_TIMED); \
	exit $${failed:-0}
long-computing:
	nice $(GOTEST) -timeout 1h -p 2 $(LONG_COMPUTING)
long-virtual:
	nice $(GOTEST) -timeout 1h -tags synctests $(LONG_VIRTUAL)

# The gate's part of test-long. Tests that call repo.InSample use fewer seeds or releases. Floods of malformed
# records and planted faults are left out. `test` has a sample of the other packages of core.
.PHONY: test-long-sample sample-computing sample-virtual
test-long-sample: build
	@BELFRY_TEST_SAMPLE=1 $(MAKE) --no-print-directory -k -j3 long-waiting sample-computing sample-virtual
sample-computing:
	@nice $(GOTEST) -timeout 1h -p 2 -skip 'MutantsAreFound|BugsAreFound|OverloadWithoutKeptSlots' ./test/sim ./test/sim/model ./test/sim/health ./internal/core/shard ./internal/core/claim/...
# Of the worlds of TestEveryAnswer, this runs rows-1 and scenes-1 for each version of Kafka.
sample-virtual:
	@nice $(GOTEST) -timeout 1h -tags synctests -skip 'TestEveryAnswer///-[2-9]$$' $(LONG_VIRTUAL)

.PHONY: suite recipe-of-row
suite: ## Run one suite of .ci/suites; NAME=fuzz. Without NAME, list the suites.
	@$(if $(NAME),.ci/run $(NAME),.ci/select)
# .ci/run sets RECIPE to the command in the suite's row.
recipe-of-row:
	$(RECIPE)

# The parts of .ci/suites for test-all; all if empty.
PARTS ?=

.PHONY: test-all test-changed
test-all: ## Run every suite of .ci/suites (hours, as root); PARTS="gate go kafka faults monitoring programs machines containers kubernetes".
	@suites=$$(.ci/select $(PARTS)); .ci/run $$suites
test-changed: ## Print and run the suites that your changes concern; BASE=main.
	@suites=$$(.ci/select --changed "$(or $(BASE),main)"); \
	echo "Suites for the changes since $(or $(BASE),main):" $${suites:-none}; \
	[ -z "$$suites" ] || .ci/run $$suites

.PHONY: race
race: build
	$(WITH_BINARY) $(GO) test -count=1 -race -timeout 1h ./...
	$(GO) test -count=1 -race -timeout 1h -tags synctests $(VIRTUAL)

# The packages for the suite race: those that start goroutines. The tests of server/ingest also cover concurrent use of the history.
# Only the suite race-all tests cli, server/api and the executors exec and microvm, which take minutes each.
RACED := $(addprefix ./internal/,app/... recovery tokencache kafka/broker/... kafka kafka/metadata kafka/fetch kafka/txn kafka/heartbeat kafka/topicadmin scheduler/... worker $(addprefix worker/,claiming death loop output reporting) worker/keeper worker/image worker/executor) \
  $(addprefix ./internal/worker/executor/,container kubernetes message shim) \
  $(addprefix ./internal/server/,auth hook ingest notify) \
  $(addprefix ./internal/admin/,change direct output recalls scan)

# Only compiles what the suite race runs.
.PHONY: race-build
race-build:
	CGO_ENABLED=1 $(GO) list -race -test -export $(RACED) >/dev/null

# The inputs for each fuzz target. It is a number because Go before 1.27 can
# report the end of a duration as a failure (go.dev/issue/75804).
INPUTS ?= 20000

.PHONY: fuzz
fuzz:
	@grep -rlE '^func Fuzz' --include='*_test.go' internal | while read -r file; do \
	  for target in $$(sed -nE 's/^func (Fuzz[A-Za-z0-9_]*)\(.*/\1/p' "$$file"); do \
	    echo "== $$(dirname "$$file") $$target"; \
	    GOGC=400 $(GO) test -vet=off -run '^$$' -fuzz "^$$target\$$" -fuzztime $(INPUTS)x -fuzzminimizetime 100x "./$$(dirname "$$file")" </dev/null; \
	  done; \
	done

GREMLINS := v0.6.0
# The files for `mutation`.
FILES ?= $(addprefix internal/core/,claim/slots/fair.go needs/evaluate.go admission/rules.go admission/deadline.go admission/arrival.go admission/place.go)

.PHONY: mutation
mutation: ## List the changes to deciding code that no test notices (about ten minutes a file); FILES=internal/core/shard/due.go.
	GOBIN="$(CURDIR)/bin" $(GO) install github.com/go-gremlins/gremlins/cmd/gremlins@$(GREMLINS)
	tools/mutation-test bin/gremlins $(FILES)

# Flags for `promises`.
PROMISES ?=

.PHONY: promises
promises: ## Run the test of each promise in docs/reference/promises.md and print its result; PROMISES=-all includes the slow ones.
	$(GO) run ./tools/promises $(PROMISES)
