{{/*
What a pool needs to run Kubernetes Jobs: (dict "root" $ "pool" NAME "name" NAME
"account" NAME "policy" TEXT "jobs" VALUES).
*/}}
{{- define "belfry.kubernetesJobs" -}}
{{- $root := .root }}
{{- with .policy }}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: {{ $.name }}
  namespace: {{ $.root.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
data:
  policy.yaml: |
    {{- . | nindent 4 }}
{{- end }}
{{- /* A namespace can serve several installations. */}}
{{- $role := printf "%s-%s" .name $root.Release.Namespace }}
{{- range .jobs.namespaces }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: {{ $role }}
  namespace: {{ . | quote }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
rules:
  - {apiGroups: [batch], resources: [cronjobs], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], verbs: [create, get, patch, delete]}
  - {apiGroups: [""], resources: [pods, events], verbs: [list]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  {{- if $.jobs.secrets }}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
  {{- end }}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: {{ $role }}
  namespace: {{ . | quote }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: {{ $role }}}
subjects:
  - {kind: ServiceAccount, name: {{ $.account | quote }}, namespace: {{ $root.Release.Namespace | quote }}}
{{- end }}
{{- if and $root.Values.networkPolicy.enabled (not $root.Values.networkPolicy.workersReachAll) }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ .name }}
  namespace: {{ $.root.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "belfry.selector" (dict "root" $root "component" (printf "worker-%s" .pool)) | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - ports: # the API server
        {{- range $root.Values.networkPolicy.kubernetesPorts | default (list 443 6443) }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
{{- end }}
{{- end }}
