##@ Help

EVERYDAY := demo tour build test lint fmt test-long test-kafka test-web suite test-changed test-all bench clean help-all

.PHONY: help help-all
help:
	@for target in $(EVERYDAY); do \
	  printf '  make %-12s %s\n' $$target "$$(sed -n "s/^$$target:.*## //p" $(MAKEFILE_LIST))"; \
	done
help-all: ## List more targets. .ci/suites describes the other suites.
	@awk 'BEGIN { FS = ":.*## " } \
	  /^##@ / { printf "\n%s\n", substr($$0, 5) } \
	  /^[a-z-]+:.*## / { printf "  make %-16s %s\n", $$1, $$2 }' $(MAKEFILE_LIST)
	@echo
