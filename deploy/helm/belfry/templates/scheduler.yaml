{{- include "belfry.check" . }}
{{- $env := list (dict "name" "BELFRY_LEAD" "value" .Values.scheduler.lead) }}
{{- $mounts := list }}
{{- $volumes := list }}
{{- $from := .Values.jobsFrom | default dict }}
{{- $paths := list }}
{{- if or .Values.jobs $from.existingConfigMap }}
{{- $configMap := $from.existingConfigMap | default (printf "%s-jobs" (include "belfry.name" .)) }}
{{- $paths = append $paths "/etc/belfry/jobs" }}
{{- $mounts = append $mounts (dict "name" "jobs" "mountPath" "/etc/belfry/jobs" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "jobs" "configMap" (dict "name" $configMap)) }}
{{- end }}
{{- with append $paths $from.path | compact }}
{{- $env = append $env (dict "name" "BELFRY_JOBS" "value" (join "\n" .)) }}
{{- end }}
{{- if $from.recursive }}
{{- $env = append $env (dict "name" "BELFRY_RECURSIVE" "value" "true") }}
{{- end }}
{{- $env = concat $env (include "belfry.envList" .Values.scheduler.env | fromYamlArray) }}
{{ include "belfry.role" (dict "root" . "component" "scheduler" "values" .Values.scheduler "image" "scheduler" "replicas" .Values.scheduler.replicas "env" $env "mounts" $mounts "volumes" $volumes "resources" .Values.scheduler.resources "grace" 30 "priority" true) }}
{{- if .Values.jobs }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ include "belfry.name" . }}-jobs
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
data:
  {{- toYaml .Values.jobs | nindent 2 }}
{{- end }}
