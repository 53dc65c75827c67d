{{/*
What all pods share, those of the hooks too. Each template takes
(dict "root" $ "component" NAME "values" MAP), where values are those of the role, the pool or the hook.
Optional keys are "privileged" BOOL, "spread" BOOL, and "account" NAME for a pod that needs its token.
*/}}

{{/* Merges a list of maps. Later keys win, even with false or 0, and null removes a key. */}}
{{- define "belfry.overlay" -}}
{{- $all := dict }}
{{- range . }}
{{- range $key, $value := . }}
{{- $_ := set $all $key $value }}
{{- if kindIs "invalid" $value }}
{{- $_ := unset $all $key }}
{{- end }}
{{- end }}
{{- end }}
{{- toYaml $all }}
{{- end }}

{{/* Also takes the chart's own "labels" and "annotations", which win, because selectors depend on them. */}}
{{- define "belfry.podMetadata" -}}
{{- $selector := include "belfry.selector" . | fromYaml -}}
labels:
  {{- include "belfry.overlay" (list .root.Values.podLabels .values.podLabels .labels $selector) | nindent 2 }}
{{- with include "belfry.overlay" (list .root.Values.podAnnotations .values.podAnnotations .annotations) | fromYaml }}
annotations:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}

{{- define "belfry.podSpec" -}}
{{- $account := .values.serviceAccount | default dict -}}
automountServiceAccountToken: {{ or .account $account.automountServiceAccountToken | empty | not }}
{{- with .account | default (include "belfry.accountName" .) }}
serviceAccountName: {{ . | quote }}
{{- end }}
enableServiceLinks: false
{{- with .root.Values.image.pullSecrets }}
imagePullSecrets:
  {{- range . }}
  - name: {{ . }}
  {{- end }}
{{- end }}
securityContext:
  {{- if .privileged }}
  {{- include "belfry.overlay" (list (dict "runAsUser" 0) .values.securityContext) | nindent 2 }}
  {{- else }}
  {{- include "belfry.overlay" (list (include "belfry.restrictedPod" . | fromYaml) .root.Values.securityContext .values.securityContext) | nindent 2 }}
  {{- end }}
{{- range $key := list "nodeSelector" "tolerations" "affinity" }}
{{- with index (hasKey $.values $key | ternary $.values $.root.Values) $key }}
{{ $key }}:
  {{- toYaml . | nindent 2 }}
{{- end }}
{{- end }}
{{- $constraints := .values.topologySpreadConstraints | default .root.Values.topologySpreadConstraints | default list }}
{{- if and .spread (not $constraints) }}
{{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
{{- $constraints = append $constraints (dict "maxSkew" 1 "topologyKey" . "whenUnsatisfiable" "ScheduleAnyway") }}
{{- end }}
{{- end }}
{{- $ownPods := dict "labelSelector" (dict "matchLabels" (include "belfry.selector" . | fromYaml)) }}
{{- with $constraints }}
topologySpreadConstraints:
  {{- range . }}
  - {{ include "belfry.overlay" (list $ownPods .) | indent 4 | trim }}
  {{- end }}
{{- end }}
{{- end }}

{{- define "belfry.containerSecurity" -}}
{{- if .privileged }}
{{- include "belfry.overlay" (list (dict "privileged" true) .values.containerSecurityContext) }}
{{- else }}
{{- include "belfry.overlay" (list (include "belfry.restrictedContainer" . | fromYaml) .root.Values.containerSecurityContext .values.containerSecurityContext) }}
{{- end }}
{{- end }}

{{/* The restricted standard. It is not in values.yaml, because an upgrade with --reuse-values would leave it out. */}}
{{- define "belfry.restrictedPod" -}}
runAsNonRoot: true
runAsUser: 65532
runAsGroup: 65532
fsGroup: 65532
seccompProfile: {type: RuntimeDefault}
{{- end }}
{{- define "belfry.restrictedContainer" -}}
allowPrivilegeEscalation: false
readOnlyRootFilesystem: true
capabilities: {drop: [ALL]}
{{- end }}

{{/* The name of the pod's ServiceAccount, or nothing for the default one. */}}
{{- define "belfry.accountName" -}}
{{- $account := .values.serviceAccount | default dict }}
{{- if $account.create }}
{{- $account.name | default (printf "%s-%s" (include "belfry.name" .root) .component) }}
{{- else }}
{{- $account.name | default .root.Values.serviceAccountName | default "" }}
{{- end }}
{{- end }}

{{/* The pod's ServiceAccount, if the chart creates it. A hook also passes "hook", the annotations that create it first. */}}
{{- define "belfry.serviceAccount" -}}
{{- $account := .values.serviceAccount | default dict }}
{{- if $account.create }}
---
apiVersion: v1
kind: ServiceAccount
metadata:
  name: {{ include "belfry.accountName" . | quote }}
  namespace: {{ $.root.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" .root | nindent 4 }}
  {{- with include "belfry.overlay" (list $account.annotations .hook) | fromYaml }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
automountServiceAccountToken: false
{{- else if $account.annotations }}
{{- fail (printf "serviceAccount.annotations of %s has no effect, because the chart does not create that account. Set serviceAccount.create to true." .component) }}
{{- end }}
{{- end }}
