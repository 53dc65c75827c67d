# Alerts about Prometheus and Alertmanager.
groups:
  - name: alerting
    interval: 5s
    rules:
      - alert: Watchdog
        expr: vector(1)
        for: 0s
        labels:
          severity: sev3
          notify: none
          component: alerting
        annotations:
          summary: 'Prometheus reaches Alertmanager'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/Watchdog.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-alerting{{ end }}'
          detect_within: 1m
          caused_by: 'always'
      - alert: NoticesFail
        expr: 'sum by (integration) (rate(alertmanager_notifications_failed_total[5m])) > 0'
        for: 1m
        labels:
          severity: sev2
          notify: ticket
          component: alerting
        annotations:
          summary: 'Alertmanager cannot deliver to {{ $labels.integration }}'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/NoticesFail.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-alerting{{ end }}'
          detect_within: 2m
          caused_by: 'the PagerDuty stand-in answers 500'
      - alert: RulesFail
        expr: 'sum by (rule_group) (increase(prometheus_rule_evaluation_failures_total[5m])) > 0'
        for: 0s
        labels:
          severity: sev2
          notify: ticket
          component: alerting
        annotations:
          summary: 'Prometheus cannot evaluate the rule group {{ $labels.rule_group }}, so its alerts do not fire'
          runbook_url: '{{ or $externalLabels.manual "https://github.com/belfry-cron/belfry/blob/main/docs" }}/runbooks/RulesFail.md'
          dashboard_url: '{{ with $externalLabels.grafana }}{{ . }}/d/belfry-alerting{{ end }}'
          detect_within: 2m
          caused_by: 'a rule that matches many to many'
