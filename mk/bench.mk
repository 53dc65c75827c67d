##@ Measure

.PHONY: bench
bench: ## Measure the goals of docs/internals/benchmarks.md; BENCH="-only cost -baseline FILE" or "-short".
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
	BELFRY_TEST_MICROVM="$(CURDIR)/bin/microvm" BELFRY_TEST_VMM=$(or $(VMM),emulation) \
	  $(GO) test -run '^$$' -bench Run -benchtime 10x -timeout 20m ./internal/worker/executor/microvm/
	BELFRY_TEST_MICROVM="$(CURDIR)/bin/microvm" BELFRY_TEST_VMM=$(or $(VMM),emulation) \
	  $(GO) test -run '^$$' -bench Cgroups -benchtime 1x -timeout 20m ./internal/worker/executor/microvm/

.PHONY: bench-containers
bench-containers: ## Compare a run in a container with docker run; needs what the suite containers needs.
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
	$(GO) test -run '^$$' -bench Report -benchtime 5x -timeout 1h ./internal/server/history/
	BELFRY_BENCH_RUNS=$(RUNS) $(GO) test -run '^$$' -bench Questions -benchtime 100x -timeout 3h ./internal/server/history/

.PHONY: bench-longrun
bench-longrun: ## Print memory and disk of the embedded broker over ten million runs (an hour); BELFRY_BENCH_FOR=5m ends earlier.
	$(GO) test -run '^$$' -bench LongRun -benchtime 10000000x -timeout 6h ./internal/kafka/broker/

.PHONY: bench-live
bench-live: ## How soon a browser shows a line, and the memory of a server with 1,000 listeners; needs chromium and a Kafka (Java, Maven).
	$(GO) run ./test/bench/live

.PHONY: bench-disk
bench-disk: build ## Measure how late 32 hosts start a job if each sync of up takes 40 ms; needs root.
	$(WITH_BINARY) $(GO) test -run '^$$' -bench Hosts -benchtime 1x -timeout 1h ./test/faults/disk/
