##@ Measure coverage

COVERAGE := $(CURDIR)/bin/coverage
# A binary only writes its counters if its main package is covered too.
COVER = -coverpkg=./internal/...,./cmd/... -ldflags '-X "$(shell $(GO) list ./internal/cli).coverageDir=$(COVERAGE)/processes"'
# The simulator, the model and the last release's scripts take long, and reach little that other tests do not.
NOT_COVERED := ./test/sim ./test/sim/model ./test/sim/health ./test/e2e/compat/behaviour

# $(call cover,FLAGS AND PACKAGES) runs tests. go test would give each test and its child processes
# a temporary folder for the counters, and delete it.
cover = BELFRY_TEST_BINARY="$(COVERAGE)"/belfry $(GOTEST) -timeout 1h $(COVER) \
  -exec 'env "GOCOVERDIR=$(COVERAGE)/processes"' $(1) -args -test.gocoverdir="$(COVERAGE)"/tests

.PHONY: coverage coverage-report
coverage: ## Run the quick and the slow tests, and list the functions of internal/ that neither they nor their processes ran.
	rm -rf "$(COVERAGE)"
	mkdir -p -m 1777 "$(COVERAGE)"/tests "$(COVERAGE)"/processes # some processes run as another user
	GOGC=400 $(GO) build $(COVER) -tags coverage -o "$(COVERAGE)"/belfry ./cmd/belfry
	@$(call cover,-tags coverage $(call except,./...,$(NOT_COVERED) $(OWN_SUITE) $(LONG_TIMED) $(LONG_VIRTUAL))) || failed=1; \
	$(call cover,-tags synctests $(VIRTUAL)) || failed=1; \
	$(call cover,$(LONG_TIMED)) || failed=1; \
	$(MAKE) --no-print-directory coverage-report; \
	exit $${failed:-0}

# Methods named input and effect are empty, and only mark types.
coverage-report:
	@$(GO) tool covdata textfmt -i="$(COVERAGE)"/tests,"$(COVERAGE)"/processes -pkg="$$($(GO) list -m)/internal/..." -o "$(COVERAGE)"/profile.txt
	@$(GO) tool cover -html="$(COVERAGE)"/profile.txt -o "$(COVERAGE)"/index.html
	@$(GO) tool cover -func="$(COVERAGE)"/profile.txt | awk '\
	  { sub(/^.*\/belfry\/internal\//, "internal/") } \
	  $$1 == "total:" { print never + 0, "functions never ran. The tests ran", $$3, "of the statements in internal/; see bin/coverage/index.html." } \
	  $$1 != "total:" && $$3 == "0.0%" && $$2 != "input" && $$2 != "effect" { never++; print $$1, $$2 }'
