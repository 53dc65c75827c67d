##@ Test with other programs

.PHONY: test-web
test-web: build ## Test the web interface in a headless browser, also on real Kafka (apt: chromium).
	$(WITH_BINARY) BELFRY_TEST_WEB=1 $(GO) test -count=1 -timeout 30m -v ./internal/server/web/ | grep -vE '^(=== |\s+[a-z_]+_test.go.*INFO)'

.PHONY: screenshots
screenshots: ## Update the pictures of the README and of docs/jobs/web.md (apt: chromium).
	mkdir -p docs/web
	BELFRY_TEST_WEB=1 BELFRY_SCREENSHOTS='$(CURDIR)/docs/web' $(GO) test -count=1 -timeout 20m -v -run Screenshots ./internal/server/web/

MERMAID := npx --yes @mermaid-js/mermaid-cli@11.12.0 --puppeteerConfigFile "$(CURDIR)/tools/web-assets/puppeteer.json"

.PHONY: diagrams
diagrams: ## Draw the manual's Mermaid blocks for the web interface (apt: chromium npm).
	rm -f docs/web/diagram-*.png
	PUPPETEER_SKIP_DOWNLOAD=1 PUPPETEER_EXECUTABLE_PATH="$$(command -v chromium)" BELFRY_MERMAID='$(MERMAID)' $(GOTEST) -run Diagrams ./docs

# The folder with the Python programs of test-api and test-pipeline. They are installed into the default.
PYTHON_BIN ?= venv/bin

venv/bin/schemathesis:
	python3 -m venv venv
	venv/bin/pip install -q openapi-python-client==0.29.1 schemathesis==4.32.5 ruff

venv/bin/pyspark:
	python3 -m venv venv
	venv/bin/pip install -q -r examples/pipeline/requirements.txt

.PHONY: test-api
test-api: $(filter venv/%,$(PYTHON_BIN)/schemathesis)
	BELFRY_TEST_PYTHON="$(abspath $(PYTHON_BIN))" $(GO) test -count=1 -timeout 20m -v ./test/e2e/api/

.PHONY: test-pipeline
test-pipeline: examples/pipeline/jars $(filter venv/%,$(PYTHON_BIN)/pyspark) ## A day of examples/pipeline on real Kafka, Spark and PostgreSQL, with a worker killed, PostgreSQL restarted and a slow processor (apt: postgresql); PYTHON_BIN=venv/bin.
	BELFRY_TEST_PIPELINE="$(abspath $(PYTHON_BIN))" $(GO) test -count=1 -timeout 2h -v ./test/e2e/pipeline/

examples/pipeline/jars:
	mvn -q -B -f examples/pipeline/pom.xml dependency:copy-dependencies -DoutputDirectory=jars

.PHONY: test-cron
test-cron: ## Compare schedules with Debian's cron (root; apt: cron libfaketime tzdata).
	BELFRY_TEST_CRON=1 $(GO) test -count=1 -timeout 30m ./test/e2e/cron/...

.PHONY: test-beside-cron
test-beside-cron:
	CGO_ENABLED=0 $(GO) build -o bin/belfry-static ./cmd/belfry
	BELFRY_TEST_BINARY="$(CURDIR)/bin/belfry-static" BELFRY_TEST_HOSTS=1 $(GOTEST) -v -run BesideCron ./test/e2e/hosts/

KEYCLOAK_VERSION := 26.7.3
KEYCLOAK := $(TOOLS)/keycloak-$(KEYCLOAK_VERSION)

$(KEYCLOAK):
	rm -rf '$@.partial' && mkdir -p '$@.partial'
	cd '$@.partial' && mvn -q -B org.apache.maven.plugins:maven-dependency-plugin:3.8.1:unpack \
	  -Dartifact=org.keycloak:keycloak-quarkus-dist:$(KEYCLOAK_VERSION):tar.gz -DoutputDirectory=.
	mv '$@.partial/$(@F)' '$@' && rm -rf '$@.partial'

.PHONY: test-login
test-login: build $(KEYCLOAK)
	$(WITH_BINARY) BELFRY_TEST_KEYCLOAK='$(KEYCLOAK)' $(GOTEST) -v ./test/e2e/login/

# The command that the suites first-start, first-images and arm share.
FIRST_START := BELFRY_TEST_FIRST_START=1 $(GOTEST) -timeout 90m -v ./test/e2e/firststart/
