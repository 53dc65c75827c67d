{{/*
The Deployment of a role, and its PodDisruptionBudget:
(dict "root" $ "component" NAME "image" IMAGE "replicas" N "env" LIST "mounts" LIST
"volumes" LIST "ports" LIST "resources" MAP "grace" SECONDS "scratch" SIZE
"privileged" BOOL "priority" BOOL "recreate" BOOL "own" IMAGE "account" NAME "policy" TEXT).
An image of its own takes the place of the role's. Only with an account does the pod get a token.
Liveness asks /healthz, which no state of Kafka changes; readiness asks /readyz.
*/}}
{{- define "belfry.role" -}}
{{- $root := .root }}
apiVersion: apps/v1
kind: Deployment
metadata:
  name: {{ include "belfry.name" $root }}-{{ .component }}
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
      labels:
        {{- include "belfry.labels" $root | nindent 8 }}
        app.kubernetes.io/component: {{ .component }}
      annotations:
        checksum/config: {{ .root.Values.kafka | toJson | sha256sum }}
        {{- with .policy }}
        checksum/policy: {{ sha256sum . }}
        {{- end }}
    spec:
      {{- with .account | default $root.Values.serviceAccountName }}
      serviceAccountName: {{ . | quote }}
      {{- end }}
      automountServiceAccountToken: {{ not (empty .account) }}
      enableServiceLinks: false
      terminationGracePeriodSeconds: {{ .grace }}
      {{- if and .priority $root.Values.priorityClass.create }}
      priorityClassName: {{ include "belfry.name" $root }}-{{ $root.Release.Namespace }}-control
      {{- end }}
      {{- with $root.Values.image.pullSecrets }}
      imagePullSecrets:
        {{- range . }}
        - name: {{ . }}
        {{- end }}
      {{- end }}
      securityContext:
        {{- if .privileged }}
        runAsUser: 0
        {{- else }}
        {{- include "belfry.podSecurity" $root | nindent 8 }}
        {{- end }}
      topologySpreadConstraints:
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels:
              {{- include "belfry.selector" $ | nindent 14 }}
        {{- end }}
      containers:
        - name: belfry
          image: {{ .own | default (include "belfry.image" .) }}
          imagePullPolicy: {{ $root.Values.image.pullPolicy }}
          securityContext:
            {{- if .privileged }}
            privileged: true
            {{- else }}
            {{- include "belfry.containerSecurity" $root | nindent 12 }}
            {{- end }}
          env:
            - name: BELFRY_NAME
              valueFrom: {fieldRef: {fieldPath: metadata.name}}
            - {name: BELFRY_CREATE_TOPICS, value: "false"}
            {{- include "belfry.kafkaEnv" $root | nindent 12 }}
            {{- toYaml .env | nindent 12 }}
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
            {{- include "belfry.kafkaMounts" $root | nindent 12 }}
            {{- with .mounts }}
            {{- toYaml . | nindent 12 }}
            {{- end }}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: {{ .scratch | default "64Mi" }}}}
        {{- with include "belfry.kafkaVolumes" $root | trim }}
        {{- . | nindent 8 }}
        {{- end }}
        {{- with .volumes }}
        {{- toYaml . | nindent 8 }}
        {{- end }}
{{- if gt (int .replicas) 1 }}
---
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: {{ include "belfry.name" $root }}-{{ .component }}
  labels:
    {{- include "belfry.labels" $root | nindent 4 }}
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      {{- include "belfry.selector" . | nindent 6 }}
{{- end }}
{{- end }}
