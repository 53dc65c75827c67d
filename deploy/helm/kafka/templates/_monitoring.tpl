{{/* The installation of Belfry whose alerts those of this Kafka explain. The default namespaces belong together. */}}
{{- define "kafka.installation" -}}
{{ .Values.monitoring.installation | default (eq .Release.Namespace "kafka" | ternary "belfry" .Release.Namespace) }}
{{- end }}

{{/* deploy/prometheus/rules/kafka.yml, limited to the brokers in this namespace, as the chart belfry does it with its rules. */}}
{{- define "kafka.rules" -}}
{{- $text := .Files.Get "files/kafka.yml" | required "files/kafka.yml is a symbolic link, which this copy of the chart lacks. Flux drops links from a Git source. Install the result of helm package instead." }}
{{- $installation := include "kafka.installation" . }}
{{- if ne $installation "belfry" }}
{{- /* The chart belfry gives that dashboard another UID, or does not install it. */}}
{{- $text = replace "/d/belfry-kafka" "/dashboards?query=Belfry+Kafka" $text }}
{{- end }}
{{- with .Values.monitoring.grafanaURL }}
{{- $text = regexReplaceAll `\{\{ with \$externalLabels.grafana \}\}\{\{ \. \}\}([^{]+)\{\{ end \}\}` $text (printf "%s${1}" (trimSuffix "/" .)) }}
{{- end }}
{{- $rules := fromYaml $text }}
{{- $metric := `(^|[^\w:"|-])((?:kafka_(?:raft|server|controller|network)|zookeeper|jmx)_\w+|belfry:broker:up|up)` }}
{{- $selected := printf `${1}${2}{namespace=~"%s|",` .Release.Namespace }}
{{- $labels := dict "installation" $installation "namespace" .Release.Namespace }}
{{- range $rules.groups }}
{{- range .rules }}
{{- $braced := regexReplaceAll (printf `%s([^\w:{]|$)` $metric) .expr "${1}${2}{}${3}" }}
{{- $_ := set . "expr" (regexReplaceAll (printf `%s\{` $metric) $braced $selected | replace ",}" "}") }}
{{- $_ = set . "labels" (merge (.labels | default dict) $labels) }}
{{- end }}
{{- end }}
{{- toYaml $rules }}
{{- end }}
