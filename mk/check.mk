##@ Check

GOLANGCI   := v2.16.0
ACTIONLINT := v1.7.12

# The linter cannot read code for a later Go than the one that has built it.
LINTER := $(TOOLS)/golangci-lint-$(GOLANGCI)-$(firstword $(shell $(GO) env GOVERSION))/golangci-lint

# The Go modules that lint and tidy-check cover.
MODULES := . client test/bench/river

.PHONY: lint
lint: $(LINTER) ## Run golangci-lint, and check the GitHub workflows.
	for module in $(MODULES); do (cd $$module && $(LINTER) run --allow-serial-runners ./...); done
	$(GO) run github.com/rhysd/actionlint/cmd/actionlint@$(ACTIONLINT)

# Built from source, so that the checksums of the module proxy protect it. This
# takes a few minutes.
$(LINTER):
	GOGC=400 GOBIN=$(@D) $(GO) install github.com/golangci/golangci-lint/v2/cmd/golangci-lint@$(GOLANGCI)

.PHONY: fmt
fmt: $(LINTER) ## Format all Go files (gofumpt, goimports).
	$(LINTER) fmt ./...

.PHONY: generate
generate: ## Write the code that follows from the tags of records.
	$(GO) generate ./internal/core/jobstate

# The Python code with type annotations. Its requirements include ruff and mypy.
TYPED_PYTHON := test/e2e/acceptance/testdata
PYTHON_TOOLS := $(TOOLS)/python-$(firstword $(shell cksum $(TYPED_PYTHON)/requirements.txt))

.PHONY: lint-python
lint-python: $(PYTHON_TOOLS)/installed
	$(PYTHON_TOOLS)/bin/ruff check --no-cache --target-version py315 $(TYPED_PYTHON)
	$(PYTHON_TOOLS)/bin/mypy --strict --python-version 3.15 --cache-dir $(PYTHON_TOOLS)/mypy $(TYPED_PYTHON)

$(PYTHON_TOOLS)/installed:
	python3 -m venv --clear $(@D)
	$(@D)/bin/pip install -q --no-compile -r $(TYPED_PYTHON)/requirements.txt
	touch $@

.PHONY: tidy-check
tidy-check:
	for module in $(MODULES); do $(GO) -C $$module mod tidy -diff; $(GO) -C $$module mod verify; done
