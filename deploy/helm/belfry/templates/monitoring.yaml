{{- /* The folders in files/ are links to those that Compose mounts. */}}
{{- with .Values.monitoring }}
{{- $monitoring := . }}
{{- if and .podMonitor .prometheusRule (gt (int (trimSuffix "s" (.interval | default "5s"))) 5) }}
{{- fail (printf "monitoring.interval is %s, at which some alerts can never fire. Set it to 5s or less." .interval) }}
{{- end }}
{{- if .prometheusRule }}
{{- if not ($.Files.Glob "files/rules/*") }}
{{- fail "files/rules is a symbolic link, which this copy of the chart lacks. Flux drops links from a Git source. Install the result of helm package instead." }}
{{- end }}
{{- range .ruleFiles }}
{{- $rules := $.Files.Get (printf "files/rules/%s.yml" .) | required (printf "monitoring.ruleFiles has %q, but there is no deploy/prometheus/rules/%s.yml. Name the files without .yml." . .) }}
---
apiVersion: monitoring.coreos.com/v1
kind: PrometheusRule
metadata:
  name: {{ include "belfry.name" $ }}-{{ . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $ | nindent 4 }}
    {{- with $monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  {{- include "belfry.rules" (dict "root" $ "name" . "text" $rules) | nindent 2 }}
{{- end }}
{{- end }}
{{- if .dashboards }}
{{- if not ($.Files.Glob "files/dashboards/*") }}
{{- fail "files/dashboards is a symbolic link, which this copy of the chart lacks. Flux drops links from a Git source. Install the result of helm package instead." }}
{{- end }}
{{- range $path, $_ := $.Files.Glob "files/dashboards/*.json" }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "belfry.name" $ }}-dashboard-{{ base $path | trimPrefix "belfry-" | trimSuffix ".json" }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $ | nindent 4 }}
    grafana_dashboard: "1"
data:
  {{ base $path | trimSuffix ".json" }}{{ include "belfry.dashboardSuffix" $ }}.json: |
    {{- include "belfry.dashboard" (dict "root" $ "text" ($.Files.Get $path)) | nindent 4 }}
{{- end }}
{{- end }}
{{- end }}
