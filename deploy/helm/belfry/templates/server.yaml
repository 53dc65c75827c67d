{{- if gt (int .Values.server.replicas) 0 }}
{{- $server := .Values.server }}
{{- $env := list (dict "name" "BELFRY_HTTP" "value" (printf ":%d" (int $server.port))) (dict "name" "BELFRY_DATA" "value" "/var/lib/belfry") (dict "name" "BELFRY_PUBLIC_URL" "value" $server.publicURL) }}
{{- if $server.proxy }}
{{- $env = append $env (dict "name" "BELFRY_PROXY" "value" (join "," $server.proxy)) }}
{{- else }}
{{- $env = append $env (dict "name" "BELFRY_HTTP_PLAIN" "value" "true") }}
{{- end }}
{{- if $server.historyRetention }}
{{- $env = append $env (dict "name" "BELFRY_HISTORY_RETENTION" "value" $server.historyRetention) }}
{{- end }}
{{- $mounts := list (dict "name" "data" "mountPath" "/var/lib/belfry") }}
{{- $data := dict "name" "data" "emptyDir" (dict "sizeLimit" $server.storage) }}
{{- if eq (int $server.replicas) 1 }}
{{- $data = dict "name" "data" "persistentVolumeClaim" (dict "claimName" (printf "%s-server" (include "belfry.name" .))) }}
{{- end }}
{{- $volumes := list $data }}
{{- if $server.sessionSecret }}
{{- $env = append $env (dict "name" "BELFRY_SESSION_KEY" "value" "/etc/belfry/session/session-key") }}
{{- $mounts = append $mounts (dict "name" "session" "mountPath" "/etc/belfry/session" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "session" "secret" (dict "secretName" $server.sessionSecret "defaultMode" 288)) }}
{{- end }}
{{- if $server.notices }}
{{- $env = append $env (dict "name" "BELFRY_NOTICES" "value" "/etc/belfry/notices/notices.yaml") }}
{{- $mounts = append $mounts (dict "name" "notices" "mountPath" "/etc/belfry/notices" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "notices" "secret" (dict "secretName" $server.notices "defaultMode" 288)) }}
{{- end }}
{{- if $server.hooks }}
{{- $env = append $env (dict "name" "BELFRY_HOOKS" "value" "/etc/belfry/hooks/hooks.yaml") }}
{{- $mounts = append $mounts (dict "name" "hooks" "mountPath" "/etc/belfry/hooks" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "hooks" "secret" (dict "secretName" $server.hooks "defaultMode" 288 "optional" true)) }}
{{- end }}
{{- if $server.oidcSecret }}
{{- $env = append $env (dict "name" "BELFRY_OIDC_SECRET_FILE" "value" "/etc/belfry/oidc/client-secret") }}
{{- $mounts = append $mounts (dict "name" "oidc" "mountPath" "/etc/belfry/oidc" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "oidc" "secret" (dict "secretName" $server.oidcSecret "defaultMode" 288)) }}
{{- end }}
{{- $service := printf "%s-server" (include "belfry.name" .) }}
{{- $qualified := printf "%s.%s" $service .Release.Namespace }}
{{- $own := $server.env | default dict }}
{{- $hosts := list $service $qualified (print $qualified ".svc") (print $qualified ".svc.cluster.local") (get $own "BELFRY_HOST") }}
{{- $env = append $env (dict "name" "BELFRY_HOST" "value" (compact $hosts | join ",")) }}
{{- $others := omit $own "BELFRY_HOST" (ternary "BELFRY_HOOKS" "" (not (empty $server.hooks))) }}
{{- $env = concat $env (include "belfry.envList" $others | fromYamlArray) }}
{{ include "belfry.role" (dict "root" . "component" "server" "values" $server "image" "server" "replicas" $server.replicas "env" $env "mounts" $mounts "volumes" $volumes "ports" (list (dict "name" "http" "containerPort" (int $server.port))) "resources" $server.resources "grace" 30 "priority" true "recreate" (eq (int $server.replicas) 1)) }}
---
apiVersion: v1
kind: Service
metadata:
  name: {{ include "belfry.name" . }}-server
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
  {{- with ($server.service).annotations }}
  annotations:
    {{- toYaml . | nindent 4 }}
  {{- end }}
spec:
  {{- with ($server.service).type }}
  type: {{ . }}
  {{- end }}
  selector:
    {{- include "belfry.selector" (dict "root" . "component" "server") | nindent 4 }}
  ports:
    - {name: http, port: {{ $server.port }}, targetPort: http}
{{- if eq (int $server.replicas) 1 }}
---
# The server's history. If it is lost, the server builds it again from the topics.
apiVersion: v1
kind: PersistentVolumeClaim
metadata:
  name: {{ include "belfry.name" . }}-server
  namespace: {{ $.Release.Namespace | quote }}
  labels:
    {{- include "belfry.labels" . | nindent 4 }}
spec:
  accessModes: [ReadWriteOnce]
  {{- with $server.storageClass }}
  storageClassName: {{ . }}
  {{- end }}
  resources: {requests: {storage: {{ $server.storage }}}}
{{- end }}
{{- end }}
