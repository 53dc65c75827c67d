{{- if .Values.topics.create }}
{{- $clusters := list }}
{{- range .Values.pools }}{{ $clusters = append $clusters .cluster }}{{ end }}
{{- $hook := dict "helm.sh/hook" "pre-install,pre-upgrade" "helm.sh/hook-weight" "-1" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $pod := dict "root" . "component" "topics" "values" .Values.topics "hook" $hook }}
{{- include "belfry.serviceAccount" $pod }}
---
# Runs before the roles start and at each upgrade. It does not change existing topics.
apiVersion: batch/v1
kind: Job
metadata:
  # kubectl apply cannot change a Job, so other values give it another name.
  name: {{ include "belfry.name" . }}-topics-{{ list .Values .Chart.Version .Chart.AppVersion | toJson | sha256sum | trunc 8 }}
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 300
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      {{- include "belfry.podMetadata" $pod | nindent 6 }}
    spec:
      restartPolicy: Never
      {{- include "belfry.podSpec" $pod | nindent 6 }}
      containers:
        - name: topics
          image: {{ include "belfry.image" (dict "root" . "image" "scheduler") }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - /usr/bin/belfry
            - topics
            - create
            - --clusters={{ $clusters | uniq | sortAlpha | join "," }}
            - --shards={{ .Values.topics.shards }}
            - --partitions={{ .Values.topics.partitions }}
            - --replication={{ .Values.topics.replication }}
            - --wait=2m
          securityContext:
            {{- include "belfry.containerSecurity" $pod | nindent 12 }}
          env:
            {{- include "belfry.kafkaEnv" . | nindent 12 }}
            - {name: BELFRY_PLACE_LANES, value: "true"}
            - {name: BELFRY_TIMERS_IF_ALLOWED, value: "true"}
          resources:
            {{- with .Values.topics.resources }}
            {{- toYaml . | nindent 12 }}
            {{- else }}
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
            {{- end }}
          volumeMounts:
            {{- include "belfry.kafkaMounts" . | nindent 12 }}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        {{- with include "belfry.kafkaVolumes" . | trim }}
        {{- . | nindent 8 }}
        {{- end }}
{{- end }}
