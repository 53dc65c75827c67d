##@ Test with faults

.PHONY: soak
soak: ## Load real Kafka for 10 minutes with faults and check all runs; SOAK="-for 1h -rate 100".
	$(GO) run ./test/faults/soak $(SOAK)

# An experiment of test/faults/chaos/experiments, or several; all if empty. Each is run in
# pairs of arms, attacked and not: with PAIRS=0, in as many as it asks for.
EXPERIMENT ?=
PAIRS ?= 0

.PHONY: chaos
chaos: ## Break Kafka and Belfry on purpose and see who feels it; EXPERIMENT=broker-killed PAIRS=5 CHAOS=-short (root; apt: iproute2 iptables libfaketime postgresql prometheus prometheus-alertmanager).
	$(GO) run ./test/faults/chaos -pairs $(PAIRS) $(CHAOS) $(EXPERIMENT)

.PHONY: chaos-short
chaos-short: build ## Three experiments in short form, in under five minutes.
	rm -rf bin/chaos-short # chaos would reuse the figures of an earlier build
	$(WITH_BINARY) $(GO) run ./test/faults/chaos -out bin/chaos-short -pairs 1 -short -busy broker-killed scheduler-killed worker-killed

.PHONY: chaos-greedy
chaos-greedy: build
	rm -rf bin/chaos-greedy # chaos would reuse the figures of an earlier build
	$(WITH_BINARY) $(GO) run ./test/faults/chaos -out bin/chaos-greedy -pairs 1 -alone $(CHAOS) $(basename $(notdir $(wildcard test/faults/chaos/experiments/greedy-jobs*.yaml)))

.PHONY: chaos-containers
chaos-containers: ## Stop, kill and pause the containers of Kafka and ZooKeeper (20 minutes); first: make images IMAGES="kafka-zookeeper scheduler worker".
	BELFRY_TEST_COMPOSE="$(COMPOSE)" BELFRY_TEST_CONTAINERS="$(CURDIR)/bin/containers.md" $(GO) test -count=1 -timeout 1h -v -run Containers ./test/e2e/compose/

.PHONY: chaos-heal
chaos-heal: ## Remove what a killed `make chaos` left.
	$(GO) run ./test/faults/chaos heal

# The duration of the suite hostile.
FOR ?= 10m
