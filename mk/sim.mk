##@ Simulate

# The number of simulations for `sim`.
SEEDS ?= 1000

.PHONY: sim
sim: ## Run SEEDS (1000) simulations with faults; stop at the first broken promise.
	$(GO) run ./test/sim/run -seeds $(SEEDS)

# The packages with property tests.
WITH_RAPID = $(shell $(GO) list -f '{{.ImportPath}} {{.TestImports}} {{.XTestImports}}' ./... | grep -F pgregory.net/rapid | cut -d' ' -f1)
# The tests in the files that draw inputs, as a pattern. A new seed changes nothing for the other tests
# of those packages, such as the scripts of the command line, which take minutes.
SEEDED_FILES = $(shell grep -rlwE --include='*_test.go' 'pgregory.net/rapid|seeded' .)
SEEDED_TESTS = $(shell grep -hoE '^func Test[[:alnum:]_]*' $(SEEDED_FILES) | cut -d' ' -f2 | paste -sd'|' -)
# The flags for the simulator's kinds of world, besides the plain one.
WORLDS := -messages -graph -hosts -timers -admission -holds -slow-commits -pauses -clocks -deployments -overload

.PHONY: test-seeds seeds-properties seeds-sim seeds-model
test-seeds:
	@seed=$(or $(SEED),$$((RANDOM * 32768 + RANDOM + 1))); failed=; \
	for part in seeds-properties seeds-sim seeds-model; do \
	  echo "=== make $$part SEED=$$seed"; \
	  $(MAKE) --no-print-directory $$part SEED=$$seed || failed="$$failed $$part"; \
	done; \
	test -z "$$failed" || { echo "=== failed; to repeat: make -k$$failed SEED=$$seed" >&2; exit 1; }
# rapid must not save a failed input, because `test` would replay it.
seeds-properties: build
	@$(WITH_BINARY) BELFRY_SEED=$(SEED) RAPID_SEED=$(SEED) RAPID_NOFAILFILE=true $(GOTEST) -run '^($(SEEDED_TESTS))$$' $(WITH_RAPID)
seeds-sim:
	for world in '' $(WORLDS); do $(GO) run ./test/sim/run -first $(SEED) -seeds 100 $$world || failed=1; done; exit $${failed:-0}
seeds-model:
	$(GOTEST) ./test/sim/model ./test/sim/health -skip MutantsAreFound -first $(SEED)

.PHONY: virtual-answers
virtual-answers: SEEDS = 20
virtual-answers: ## Give real processes every answer that Kafka allows, in virtual time, with SEEDS (20) seeds.
	$(GOTEST) -tags synctests -timeout 3h ./test/sim/virtual/ -run EveryAnswer -seeds $(SEEDS)

.PHONY: virtual-day
virtual-day:
	SPAN=24h $(GO) test -count=1 -tags synctests -timeout 1h -v -run Hours ./test/sim/virtual/ | grep -E 'seed|^(---|ok|FAIL|panic)'

.PHONY: test-spec
test-spec: ## Check that an attempt starts at most once, with Spin and in all orders of events (apt: spin gcc).
	test/spec/check
	$(GOTEST) -v -run AllOrders ./test/spec -depth 14
