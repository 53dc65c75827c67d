##@ Test alerts and dashboards

# The alerts that test-alerts causes; all if empty.
ALERTS ?=

.PHONY: test-alerts
test-alerts: ## Cause faults on real Kafka and wait for the alerts (30 minutes); ALERTS="BrokerDown|NoScheduler" (apt: prometheus prometheus-alertmanager).
	BELFRY_TEST_ALERTS=1 $(GO) test -count=1 -timeout 2h -v -run 'Alerts/($(ALERTS))' ./test/e2e/alerts/

.PHONY: test-hour
test-hour: ## Work on real Kafka for an hour without faults; nobody may be paged.
	BELFRY_TEST_ALERTS=1 $(GO) test -count=1 -timeout 2h -v -run QuietHour ./test/e2e/alerts/
