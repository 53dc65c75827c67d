{{- include "belfry.check" . }}
{{- range $name, $pool := .Values.pools }}
{{- $slots := list (dict "name" "BELFRY_SLOTS" "value" (toString $pool.slots)) }}
{{- if eq $pool.queue "retries" }}
{{- $slots = list (dict "name" "BELFRY_RETRY_SLOTS" "value" (toString $pool.slots)) }}
{{- end }}
{{- if eq (int $pool.slots) (int $pool.softSlots) }}
{{- $slots = append $slots (dict "name" "BELFRY_SOFT_SLOTS" "value" "true") }}
{{- end }}
{{- $env := concat $slots (list (dict "name" "BELFRY_CLUSTER" "value" $pool.cluster) (dict "name" "BELFRY_QUEUE" "value" $pool.queue) (dict "name" "BELFRY_DRAIN" "value" (printf "%ds" (int $.Values.drainSeconds)))) }}
{{- if $.Values.logOutput }}
{{- $env = append $env (dict "name" "BELFRY_LOG_OUTPUT" "value" "true") }}
{{- end }}
{{- /* The home folder is read-only, and /tmp outlasts a restart of the container. */}}
{{- if not (hasKey ($pool.env | default dict) "XDG_STATE_HOME") }}
{{- $env = append $env (dict "name" "XDG_STATE_HOME" "value" "/tmp/state") }}
{{- end }}
{{- $env = concat $env (include "belfry.envList" $pool.env | fromYamlArray) }}
{{- $mounts := list }}
{{- $volumes := list }}
{{- with $pool.secrets }}
{{- $env = append $env (dict "name" "BELFRY_SECRETS_DIR" "value" "/etc/belfry/secrets") }}
{{- $mounts = append $mounts (dict "name" "secrets" "mountPath" "/etc/belfry/secrets" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "secrets" "secret" (dict "secretName" . "defaultMode" 288)) }}
{{- end }}
{{- with $pool.labels }}
{{- $labels := list }}
{{- range $label, $value := . }}
{{- $labels = append $labels (printf "%s=%s" $label $value) }}
{{- end }}
{{- $env = append $env (dict "name" "BELFRY_LABEL" "value" (join "," $labels | replace "$" "$$")) }}
{{- end }}
{{- $own := printf "%s-worker-%s" (include "belfry.name" $) $name }}
{{- $account := "" }}
{{- $policy := "" }}
{{- with $pool.kubernetesJobs }}
{{- $account = include "belfry.accountName" (dict "root" $ "component" (printf "worker-%s" $name) "values" $pool) }}
{{- if not $account }}
{{- /* The rights must not go to the namespace's default account. */}}
{{- $account = $own }}
{{- $pool = mergeOverwrite (deepCopy $pool) (dict "serviceAccount" (dict "create" true)) }}
{{- end }}
{{- $env = append $env (dict "name" "BELFRY_IN_CLUSTER" "value" "true") }}
{{- if not (include "belfry.setsVariable" (list $pool "BELFRY_POLICY")) }}
{{- $policy = toYaml (dict "namespaces" .namespaces) }}
{{- $env = append $env (dict "name" "BELFRY_POLICY" "value" "/etc/belfry/policy/policy.yaml") }}
{{- $mounts = append $mounts (dict "name" "belfry-policy" "mountPath" "/etc/belfry/policy" "readOnly" true) }}
{{- $volumes = append $volumes (dict "name" "belfry-policy" "configMap" (dict "name" $own)) }}
{{- end }}
{{ include "belfry.kubernetesJobs" (dict "root" $ "pool" $name "name" $own "account" $account "policy" $policy "jobs" .) }}
{{- end }}
---
{{ include "belfry.role" (dict "root" $ "component" (printf "worker-%s" $name) "values" $pool "image" "worker" "own" $pool.image "replicas" $pool.replicas "env" $env "mounts" $mounts "volumes" $volumes "resources" ($pool.resources | default dict) "scratch" ($pool.scratch | default "1Gi") "grace" $.Values.terminationGraceSeconds "account" $account "policy" $policy "privileged" (eq $pool.isolation "privileged")) }}
{{- end }}
