##@ Test on real Kafka

# The tests that can use real brokers.
ON_KAFKA := ./internal/kafka $(addprefix ./internal/kafka/,metadata fetch txn heartbeat topicadmin acl) ./internal/scheduler ./test/e2e/conformance ./test/e2e/api ./test/e2e/compat

# The releases to upgrade from on real Kafka: all or latest. test-long tests all on the broker in its process.
RELEASES ?= all

.PHONY: test-kafka
test-kafka: build ## Run tests on real Kafka; KAFKAS="4.4.0 3.9.2", or BELFRY_TEST_BROKERS; RELEASES=latest.
	@$(WITH_BINARY) BELFRY_TEST_UPGRADE_FROM=$(RELEASES) tools/test-kafka "$(KAFKAS)" $(ON_KAFKA)

.PHONY: test-kafka-latest
test-kafka-latest:
	@$(MAKE) --no-print-directory test-kafka KAFKAS=$(firstword $(KAFKAS)) RELEASES=latest

INTEGRATIONS := $(CURDIR)/bin/integrations

.PHONY: test-integrations
test-integrations: build
	$(GO) -C test/harness/otlp/receiver build -o "$(INTEGRATIONS)/receiver" .
	python3 -m venv "$(INTEGRATIONS)/venv"
	"$(INTEGRATIONS)/venv/bin/pip" install -q -r test/e2e/acceptance/testdata/requirements.txt
	$(WITH_BINARY) BELFRY_TEST_INTEGRATIONS="$(INTEGRATIONS)" $(GOTEST) -v -run Integrations ./test/e2e/acceptance/

.PHONY: test-tutorial
test-tutorial: build ## Follow the tutorial, with a real broker for its last step.
	$(WITH_BINARY) BELFRY_TEST_TUTORIAL=1 $(GOTEST) -run Tutorial ./docs

# The worker for test-worker; Belfry's own if empty.
CMD ?=

.PHONY: test-worker
test-worker: ## Test whether a worker follows docs/internals/protocol.md; CMD="python3 examples/worker-python/worker.py".
	BELFRY_TEST_KAFKA=$(firstword $(KAFKAS)) BELFRY_TEST_WORKER='$(CMD)' $(GO) test -count=1 -timeout 20m -v ./test/e2e/worker/

.PHONY: test-actions
test-actions: build ## Count the messages and calls of 10,000 due times on real Kafka, with members and brokers killed and frozen (up to 10 minutes).
	$(WITH_BINARY) BELFRY_TEST_ACTIONS=$(firstword $(KAFKAS)) $(GO) test -count=1 -timeout 30m -v -run OnRealKafka ./test/e2e/actions/

.PHONY: test-clients
test-clients: build
	python3 -m venv bin/clients
	bin/clients/bin/pip install --quiet kafka-python==3.0.13 confluent-kafka==2.16.2
	npm install --silent --ignore-scripts --prefix bin/clients kafkajs@2.2.4
	$(WITH_BINARY) BELFRY_TEST_CLIENTS="$(CURDIR)/bin/clients" $(GOTEST) -v ./test/e2e/clients/

.PHONY: test-acls
test-acls: ## Test the rights that `belfry acls` grants on real Kafka, from the oldest version that Belfry supports to the latest.
	BELFRY_TEST_ACLS=1 $(GO) test -count=1 -timeout 20m -v ./test/e2e/acls/

.PHONY: test-services
test-services: ## Test the topic rules of managed services on real Kafka, and count idle requests (needs javac).
	BELFRY_TEST_SERVICES=1 $(GO) test -count=1 -v ./test/e2e/services/
