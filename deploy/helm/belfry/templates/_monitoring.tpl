{{/*
One Prometheus evaluates the rules of all releases over the pods of all releases. So each release adds its own
labels to the queries. The selectors also match series without these labels, for those who scrape by other means.
*/}}

{{/* The name by which series, alerts and dashboards tell this release from others. */}}
{{- define "belfry.installation" -}}
{{- $name := include "belfry.name" . -}}
{{ .Values.monitoring.installation | default (printf "%s.%s" .Release.Namespace $name | trimSuffix ".belfry") }}
{{- end }}

{{/* What follows the UID of a dashboard. The installation "belfry" has the UIDs of deploy/grafana. */}}
{{- define "belfry.dashboardSuffix" -}}
{{- $installation := include "belfry.installation" . -}}
{{ if ne $installation "belfry" }}-{{ sha256sum $installation | trunc 8 }}{{ end }}
{{- end }}

{{/* A query with a selector on each metric whose name matches: (dict "query" Q "names" REGEXP "selector" S). */}}
{{- define "belfry.select" -}}
{{- $metric := printf `(^|[^\w:"|-])(%s)` .names -}}
{{- $braced := regexReplaceAll (printf `%s([^\w:{]|$)` $metric) .query "${1}${2}{}${3}" -}}
{{ regexReplaceAll (printf `%s\{` $metric) $braced (printf "${1}${2}{%s," .selector) | replace ",}" "}" }}
{{- end }}

{{/* A query for this release: (dict "root" $ "query" Q). Kafka and its verification producer (belfry_verify) may be in another namespace. */}}
{{- define "belfry.query" -}}
{{- $installation := printf `installation=~"%s|"` (include "belfry.installation" .root | replace "." "[.]") -}}
{{- $ours := printf `namespace=~"%s|",%s` .root.Release.Namespace $installation -}}
{{- $query := include "belfry.select" (dict "query" .query "selector" $installation "names" `(?:kafka|zookeeper|jmx|jvm|scrape|belfry_verify)_\w+|belfry:broker:up|ALERTS|up`) -}}
{{- $query = include "belfry.select" (dict "query" $query "selector" $ours "names" `belfry_[^v]\w+|belfry:(?:schedulers|late_starts):\w+|process_\w+`) -}}
{{ $query | replace (printf `up{%s,job=~"belfry-` $installation) (printf `up{%s,job=~"belfry-` $ours) }}
{{- end }}

{{/* A file of deploy/prometheus/rules for this release: (dict "root" $ "name" NAME "text" TEXT). */}}
{{- define "belfry.rules" -}}
{{- $root := .root }}
{{- $monitoring := $root.Values.monitoring }}
{{- $text := .text }}
{{- if $monitoring.dashboards }}
{{- $text = regexReplaceAll `/d/belfry-\w+` $text (printf "${0}%s" (include "belfry.dashboardSuffix" $root)) }}
{{- end }}
{{- with $monitoring.grafanaURL }}
{{- $text = regexReplaceAll `\{\{ with \$externalLabels.grafana \}\}\{\{ \. \}\}([^{]+)\{\{ end \}\}` $text (printf "%s${1}" (trimSuffix "/" .)) }}
{{- end }}
{{- $rules := fromYaml $text }}
{{- /* These two are about the machines and Prometheus, which all releases share. */}}
{{- if not (has .name (list "hosts" "alerting")) }}
{{- $labels := dict "installation" (include "belfry.installation" $root) }}
{{- if ne .name "kafka" }}
{{- $_ := set $labels "namespace" $root.Release.Namespace }}
{{- end }}
{{- /* A summary may have a query too, inside a string. */}}
{{- $quoted := include "belfry.query" (dict "root" $root "query" "belfry_metric") | trimPrefix "belfry_metric{" | trimSuffix "}" | replace `"` `\"` }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $_ := set . "expr" (include "belfry.query" (dict "root" $root "query" .expr)) }}
{{- $_ = set . "labels" (merge (.labels | default dict) $labels) }}
{{- with .annotations }}
{{- $_ = set . "summary" (regexReplaceAll `belfry_\w+\{` .summary (printf "${0}%s," $quoted)) }}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $rules }}
{{- end }}

{{/* A file of deploy/grafana/dashboards for this release: (dict "root" $ "text" TEXT). */}}
{{- define "belfry.dashboard" -}}
{{- $root := .root }}
{{- $dashboard := .text | replace (quote "belfry-prometheus") ($root.Values.monitoring.datasource | default "prometheus" | quote) | mustFromJson }}
{{- range $dashboard.panels }}
{{- range .targets }}
{{- $_ := set . "expr" (include "belfry.query" (dict "root" $root "query" .expr)) }}
{{- end }}
{{- end }}
{{- range dig "templating" "list" list $dashboard }}
{{- $_ := set . "query" (include "belfry.query" (dict "root" $root "query" .query)) }}
{{- end }}
{{- with include "belfry.dashboardSuffix" $root }}
{{- $installation := include "belfry.installation" $root }}
{{- $tags := list (print "belfry" .) }}
{{- $_ := set $dashboard "uid" (print $dashboard.uid .) }}
{{- $_ = set $dashboard "title" (printf "%s (%s)" $dashboard.title $installation) }}
{{- $_ = set $dashboard "tags" $tags }}
{{- range $dashboard.links }}
{{- $_ = set . "tags" $tags }}
{{- end }}
{{- end }}
{{- mustToPrettyJson $dashboard }}
{{- end }}
