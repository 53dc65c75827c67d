##@ Test alerts and dashboards

# The alerts that test-alerts causes; all if empty.
ALERTS ?=

.PHONY: test-alerts
test-alerts: ## Cause faults on real Kafka and wait for the alerts (30 minutes); ALERTS="BrokerDown|NoScheduler" (apt: prometheus prometheus-alertmanager).
	BELFRY_TEST_ALERTS=1 $(GO) test -count=1 -timeout 2h -v -run 'Alerts/($(ALERTS))' ./test/e2e/alerts/

.PHONY: test-hour
test-hour: ## Work on real Kafka for an hour without faults; nobody may be paged.
	BELFRY_TEST_ALERTS=1 $(GO) test -count=1 -timeout 2h -v -run QuietHour ./test/e2e/alerts/

.PHONY: test-dashboards
test-dashboards: ## Run the query of each dashboard panel on real data and draw the dashboards in bin/dashboards; DASHBOARDS=3.9.2 for ZooKeeper (apt: prometheus prometheus-alertmanager prometheus-node-exporter prometheus-blackbox-exporter).
	BELFRY_PICTURES="$(CURDIR)/bin/dashboards" BELFRY_TEST_DASHBOARDS=$(or $(DASHBOARDS),$(firstword $(KAFKAS))) $(GO) test -count=1 -v -run Panels ./tools/dashboards/
