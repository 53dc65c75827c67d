##@ Images and containers

# The images, their tag, and the profiles of deploy/compose: small or full, and
# with full also observability and grafana. KAFKA=zookeeper starts Kafka 3.9.
IMAGES  ?= $(sort kafka scheduler server worker up pingpong $(STARTED))
TAG     ?= dev
ARCH    :=
PROFILE ?= full
KAFKA   ?=
# The images that `make up` starts.
STARTED := $(if $(filter full,$(PROFILE)),$(if $(filter zookeeper,$(KAFKA)),kafka-zookeeper,kafka) server,kafka) scheduler worker \
           $(if $(filter pipeline,$(PROFILE)),worker-spark pipeline-web)
# Compose v2 if installed, otherwise docker-compose 1.29.
COMPOSE ?= $(shell docker compose version >/dev/null 2>&1 && echo docker compose || echo docker-compose)
UP      := TAG=$(TAG) $(COMPOSE) -p belfry -f deploy/compose/compose.yaml $(if $(KAFKA),-f deploy/compose/$(KAFKA).yaml) $(PROFILE:%=--profile %)

# Builds the image that the shell variable target names.
BUILD_IMAGE = DOCKER_BUILDKIT=1 docker build $(ARCH:%=--platform linux/%) -f deploy/docker/Dockerfile --target $$target -t belfry/$$target:$(TAG) \
  --build-arg REVISION=$$(git rev-parse HEAD) --build-arg VERSION=$(TAG) .

.PHONY: images
images: ## Build the Docker images; IMAGES="scheduler worker" TAG=dev ARCH=arm64.
	@for target in $(IMAGES); do $(BUILD_IMAGE); done

# The registry that the charts name by default. Nothing is published there.
CHART_REGISTRY := ghcr.io/belfry-cron

.PHONY: images-kind
images-kind: ## Load the built images into a cluster of kind, under the names that the charts use.
	for image in $(IMAGES:%=%:$(TAG)); do \
	  docker tag belfry/$$image $(CHART_REGISTRY)/$$image; kind load docker-image $(CHART_REGISTRY)/$$image; \
	done

.PHONY: images-minikube
images-minikube: ## Load them into minikube, in the same way.
	for image in $(IMAGES:%=%:$(TAG)); do \
	  docker tag belfry/$$image $(CHART_REGISTRY)/$$image; minikube image load $(CHART_REGISTRY)/$$image; \
	done

.PHONY: images-push
images-push: ## Push the built images; REGISTRY=registry.example.org/belfry.
	$(if $(REGISTRY),,$(error name the registry, as in REGISTRY=registry.example.org/belfry))
	for image in $(IMAGES:%=%:$(TAG)); do \
	  docker tag belfry/$$image $(REGISTRY)/$$image; docker push $(REGISTRY)/$$image; \
	done

.PHONY: images-local
images-local: ## Build them without an image registry (root; apt: docker.io debootstrap).
	TARGETS="$(IMAGES)" TAG=$(TAG) tools/images-local

# The images that test-kubernetes needs.
.PHONY: images-test
images-test:
	@$(MAKE) --no-print-directory images-local IMAGES="$(IMAGES) worker-spark pipeline-web postgres"

.PHONY: up
up: deploy/compose/secrets/session-key deploy/compose/secrets/pagerduty-key ## Start Belfry and Kafka in containers, and build the images that are missing; PROFILE=small starts one of each; PROFILE="full observability grafana" KAFKA=zookeeper.
	@for target in $(STARTED); do docker image inspect belfry/$$target:$(TAG) >/dev/null 2>&1 || $(BUILD_IMAGE); done
	$(UP) up -d

.PHONY: down
down: ## Stop them; DATA=gone also removes their data.
	$(UP) --profile full --profile small --profile pipeline --profile observability --profile grafana down --remove-orphans $(if $(filter gone,$(DATA)),-v)

.PHONY: logs
logs: ## Follow the logs of the containers.
	$(UP) logs -f --tail 100

deploy/compose/secrets/session-key:
	head -c 32 /dev/urandom > $@

# An empty file that can be replaced by a PagerDuty key (docs/operating/pagerduty.md).
deploy/compose/secrets/pagerduty-key:
	touch $@

.PHONY: test-compose
test-compose: build deploy/compose/secrets/session-key
	$(WITH_BINARY) BELFRY_TEST_COMPOSE="$(COMPOSE)" $(GOTEST) -v -run Compose ./test/e2e/acceptance/
	BELFRY_TEST_COMPOSE="$(COMPOSE)" $(GO) test -count=1 -timeout 30m -v ./test/e2e/compose/

.PHONY: test-ship
test-ship: ## Check the files in deploy/: charts, scripts, units, workflows, Terraform.
	$(GO) test -count=1 -v ./deploy/...
