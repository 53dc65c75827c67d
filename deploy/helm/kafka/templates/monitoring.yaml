{{- with .Values.monitoring }}
{{- if and (or .podMonitor .prometheusRule) (not .metrics) }}
{{- fail "monitoring.podMonitor and monitoring.prometheusRule need the brokers' metrics. Set monitoring.metrics to true." }}
{{- end }}
{{- if and .podMonitor .prometheusRule (gt (int (trimSuffix "s" (.interval | default "5s"))) 5) }}
{{- fail (printf "monitoring.interval is %s, at which some alerts can never fire. Set it to 5s or less." .interval) }}
{{- end }}
{{- $labels := merge (dict "app.kubernetes.io/name" "kafka" "app.kubernetes.io/instance" $.Release.Name) (.labels | default dict) }}
{{- if .podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: kafka
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  selector:
    matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ $.Release.Name }}}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .interval | default "5s" }}
      relabelings:
        - {targetLabel: job, replacement: kafka} # alerts and dashboards know the brokers by this name
        - {targetLabel: installation, replacement: {{ include "kafka.installation" $ | quote }}}
        # A pod's name outlasts it and its address does not, so BrokerDown ends when it is back.
        - {sourceLabels: [__meta_kubernetes_pod_name], targetLabel: instance}
{{- end }}
{{- if .prometheusRule }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: kafka
  namespace: {{ $.Release.Namespace | quote }}
  labels: {{ toJson $labels }}
spec:
  {{- include "kafka.rules" $ | nindent 2 }}
{{- end }}
{{- end }}
