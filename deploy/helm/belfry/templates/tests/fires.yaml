{{- include "belfry.check" . }}
{{- if .Values.test.pool }}
{{- $pool := get .Values.pools .Values.test.pool }}
{{- $hook := dict "helm.sh/hook" "test" "helm.sh/hook-delete-policy" "before-hook-creation,hook-succeeded" }}
{{- $pod := dict "root" . "component" "test" "values" .Values.test "annotations" $hook }}
{{- include "belfry.serviceAccount" $pod }}
---
# A job of its own is put into force, run, waited for, and deleted: the whole way
# through scheduler, Kafka and worker.
apiVersion: v1
kind: Pod
metadata:
  name: {{ include "belfry.name" . }}-test
  namespace: {{ $.Release.Namespace | quote }}
  {{- include "belfry.podMetadata" $pod | nindent 2 }}
spec:
  restartPolicy: Never
  {{- include "belfry.podSpec" $pod | nindent 2 }}
  containers:
    - name: test
      image: {{ include "belfry.image" (dict "root" . "image" "worker") }}
      imagePullPolicy: {{ .Values.image.pullPolicy }}
      command:
        - /bin/sh
        - -euc
        - |
          if belfry passive | grep ^passive; then
            exit 0 # a standby runs nothing, and must stay without jobs
          fi
          trap 'echo "jobs: []" >/tmp/test.yaml; belfry apply --prune --file /tmp/test.yaml' EXIT
          trap 'exit 1' TERM
          cat >/tmp/test.yaml <<'JOB'
          clusters: [{{ $pool.cluster }}]
          jobs:
            - name: helm-test/fires
              cluster: {{ $pool.cluster }}
              command: echo fired
          JOB
          belfry apply --file /tmp/test.yaml
          timeout 150 belfry run helm-test/fires --follow &
          wait $!
      securityContext:
        {{- include "belfry.containerSecurity" $pod | nindent 8 }}
      env:
        - {name: BELFRY_WAIT, value: 1m}
        {{- include "belfry.kafkaEnv" . | nindent 8 }}
      resources:
        requests: {cpu: 50m, memory: 64Mi}
        limits: {memory: 256Mi}
      volumeMounts:
        {{- include "belfry.kafkaMounts" . | nindent 8 }}
  volumes:
    - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
    {{- with include "belfry.kafkaVolumes" . | trim }}
    {{- . | nindent 4 }}
    {{- end }}
{{- end }}
