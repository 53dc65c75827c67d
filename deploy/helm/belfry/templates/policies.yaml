{{- if .Values.priorityClass.create }}
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  # It belongs to the whole cluster, which can have several installations.
  name: {{ include "belfry.name" . }}-{{ .Release.Namespace }}-control
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
value: {{ .Values.priorityClass.value }}
description: Schedulers and servers of Belfry come before workers, whose runs others can take.
{{- end }}
{{- if .Values.networkPolicy.enabled }}
{{- $ports := list }}
{{- range concat .Values.networkPolicy.kafkaPorts (regexFindAll "[0-9]+(,|$)" .Values.kafka.brokers -1) (include "belfry.credentialPorts" . | splitList " " | compact) }}
{{- $ports = append $ports (toString . | trimSuffix "," | int) }}
{{- end }}
---
# Incoming: metrics from everywhere, and the server's pages. Outgoing: DNS, Kafka and its login. By
# default, workers can connect to any address, because commands may need it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "belfry.name" . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: {{ .Release.Name }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 9393, protocol: TCP}]
  egress:
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    - ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}] # the name servers of OpenShift
    - ports:
        {{- range uniq $ports }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "belfry.name" . }}-server
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "belfry.selector" (dict "root" . "component" "server") | nindent 6 }}
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: {{ .Values.server.port }}, protocol: TCP}]
  egress:
    - ports: # single sign-on and the targets of notices
        {{- range .Values.networkPolicy.serverPorts | default (list 80 443) }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
{{- if or .Values.scheduler.extraContainers .Values.scheduler.initContainers }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "belfry.name" . }}-scheduler
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "belfry.selector" (dict "root" . "component" "scheduler") | nindent 6 }}
  policyTypes: [Egress]
  egress:
    - ports: # for a sidecar that fetches jobs from git
        {{- range .Values.networkPolicy.schedulerPorts | default (list 22 443) }}
        - {port: {{ . }}, protocol: TCP}
        {{- end }}
{{- end }}
{{- if .Values.networkPolicy.workersReachAll }}
{{- range $name, $pool := .Values.pools }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: {{ include "belfry.name" $ }}-worker-{{ $name }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $ | nindent 4 }}
spec:
  podSelector:
    matchLabels:
      {{- include "belfry.selector" (dict "root" $ "component" (printf "worker-%s" $name)) | nindent 6 }}
  policyTypes: [Egress]
  egress: [{}]
{{- end }}
{{- end }}
{{- end }}
{{- if .Values.monitoring.podMonitor }}
---
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: {{ include "belfry.name" . }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
    {{- with .Values.monitoring.labels }}
    {{- toYaml . | nindent 4 }}
    {{- end }}
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: {{ .Release.Name }}
  podMetricsEndpoints:
    - port: metrics
      interval: {{ .Values.monitoring.interval }}
      honorLabels: true
      relabelings: # alerts and dashboards know the roles by these names
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          regex: (scheduler|server|worker).*
          targetLabel: job
          replacement: belfry-$1
        - {targetLabel: installation, replacement: {{ include "belfry.installation" . | quote }}}
    # Servers expose the state of jobs at a separate path.
    - port: metrics
      path: /metrics/jobs
      interval: 1m
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: server, action: keep}
        - {targetLabel: job, replacement: belfry-jobs}
        - {targetLabel: installation, replacement: {{ include "belfry.installation" . | quote }}}
    - port: metrics
      path: /metrics/jobs
      params: {job: ["heartbeat-*"]}
      interval: {{ .Values.monitoring.interval }}
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: server, action: keep}
        - {targetLabel: job, replacement: belfry-heartbeat}
        - {targetLabel: installation, replacement: {{ include "belfry.installation" . | quote }}}
{{- end }}
