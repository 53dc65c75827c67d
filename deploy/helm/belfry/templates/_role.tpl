{{/*
The Deployment of a role, and its PodDisruptionBudget:
(dict "root" $ "component" NAME "values" MAP "image" IMAGE "replicas" N "env" LIST "mounts" LIST
"volumes" LIST "ports" LIST "resources" MAP "grace" SECONDS "scratch" SIZE
"privileged" BOOL "priority" BOOL "recreate" BOOL "own" IMAGE "account" NAME "policy" TEXT).
An image of its own takes the place of the role's. _pod.tpl explains values, privileged and account.
Liveness asks /healthz, which no state of Kafka changes; readiness asks /readyz.
*/}}
{{- define "belfry.role" -}}
{{- $root := .root }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "belfry.name" $root }}-{{ .component }}
  namespace: {{ $.root.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
    app.kubernetes.io/component: {{ .component }}
spec:
  replicas: {{ .replicas }}
  minReadySeconds: 2
  revisionHistoryLimit: 5
  strategy:
    {{- if .recreate }}
    type: Recreate
    {{- else }}
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
    {{- end }}
  selector:
    matchLabels:
      {{- include "belfry.selector" . | nindent 6 }}
  template:
    metadata:
      {{- $checksums := dict "checksum/config" ($root.Values.kafka | toJson | sha256sum) }}
      {{- with .policy }}
      {{- $_ := set $checksums "checksum/policy" (sha256sum .) }}
      {{- end }}
      {{- $pod := merge (dict "spread" true "annotations" $checksums "labels" (include "belfry.labels" $root | fromYaml)) . }}
      {{- include "belfry.podMetadata" $pod | nindent 6 }}
    spec:
      {{- include "belfry.podSpec" $pod | nindent 6 }}
      terminationGracePeriodSeconds: {{ .grace }}
      {{- if and .priority $root.Values.priorityClass.create }}
      priorityClassName: {{ include "belfry.name" $root }}-{{ $root.Release.Namespace }}-control
      {{- end }}
      {{- with .values.initContainers }}
      initContainers:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      containers:
        - name: belfry
          image: {{ .own | default (include "belfry.image" .) }}
          imagePullPolicy: {{ $root.Values.image.pullPolicy }}
          securityContext:
            {{- include "belfry.containerSecurity" . | nindent 12 }}
          env:
            {{- include "belfry.roleEnv" . | nindent 12 }}
          {{- with .values.envFrom }}
          envFrom:
            {{- toYaml . | nindent 12 }}
          {{- end }}
          ports:
            - {name: metrics, containerPort: 9393}
            {{- with .ports }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
          startupProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 10
            failureThreshold: 60
          # Two minutes: on a host that is too busy, answers take long, and a restart
          # would add to the load.
          livenessProbe:
            httpGet: {path: /healthz, port: metrics}
            periodSeconds: 20
            timeoutSeconds: 10
            failureThreshold: 6
          readinessProbe:
            httpGet: {path: /readyz, port: metrics}
            periodSeconds: 2
            timeoutSeconds: 5
          resources:
            {{- toYaml .resources | nindent 12 }}
          volumeMounts:
            {{- $mounts := include "belfry.kafkaMounts" $root }}
            {{- range .values.volumeMounts }}
            {{- if eq (clean .mountPath) "/tmp" }}{{/* Kubernetes refuses two mounts at one path. */}}
            {{- $mounts = trimPrefix "- {name: tmp, mountPath: /tmp}" $mounts }}
            {{- end }}
            {{- end }}
            {{- $mounts | nindent 12 }}
            {{- with concat (.values.volumeMounts | default list) .mounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
        {{- with .values.extraContainers }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: {{ .scratch | default "64Mi" }}}}
        {{- with include "belfry.kafkaVolumes" $root | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with concat (.values.volumes | default list) .volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- include "belfry.serviceAccount" . }}
{{- if gt (int .replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "belfry.name" $root }}-{{ .component }}
  namespace: {{ $.root.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "belfry.selector" . | nindent 6 }}
{{- end }}
{{- end }}

{{/* The variables of a role. Only the last of each name is kept, because a server-side apply refuses duplicates. */}}
{{- define "belfry.roleEnv" -}}
{{- $kept := list }}
{{- $seen := dict }}
{{- range concat .env (.values.extraEnv | default list) | reverse }}
{{- if not (hasKey $seen .name) }}
{{- $_ := set $seen .name true }}
{{- $kept = prepend $kept . }}
{{- end }}
{{- end }}
{{- range include "belfry.memberEnv" .root | splitList "\n" }}
{{- if not (hasKey $seen (fromYamlArray . | first).name) }}
{{- println . }}
{{- end }}
{{- end }}
{{- toYaml $kept }}
{{- end }}

{{/* The variables of all roles, one on each line. */}}
{{- define "belfry.memberEnv" -}}
- {name: BELFRY_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
- {name: BELFRY_CREATE_TOPICS, value: "false"}
{{ include "belfry.kafkaEnv" . }}
{{- end }}
