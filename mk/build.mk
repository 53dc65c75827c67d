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

# `go run` would report Ctrl-C as a failure of its own.
.PHONY: tour
tour: build ## Watch schedulers and workers share jobs and survive kills; KAFKA=1 uses three real brokers (Java, Maven).
	GOGC=400 $(GO) build -o bin/tour ./test/tour
	@$(WITH_BINARY) bin/tour $(if $(filter 1,$(KAFKA)),-kafka) $(TOUR)

# The platforms of `cross`.
PLATFORMS ?= darwin/arm64 linux/arm64

# Without optimisation and debugging information, the compiler finds the same errors sooner.
.PHONY: cross
cross:
	for platform in $(PLATFORMS); do \
	  CGO_ENABLED=0 GOOS=$${platform%/*} GOARCH=$${platform#*/} \
	    GOGC=400 $(GO) build -gcflags='all=-N -l -dwarf=false' -ldflags='-s -w' -o /dev/null ./cmd/belfry; \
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

.PHONY: update-zones
update-zones: ## Replace the time zone data with IANA's newest release; needs pip.
	$(GO) run ./tools/zones

.PHONY: clean
clean: ## Remove binaries and data, but keep the downloaded jars and the tools in ~/.cache/belfry.
	find bin -mindepth 1 -maxdepth 1 ! -name '*.sh' ! -name deploy-microservice -exec rm -rf {} +
	rm -rf belfry-data test/harness/kafka/target
