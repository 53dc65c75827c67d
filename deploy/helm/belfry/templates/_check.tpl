{{/* Values that the schema allows and that cannot work together. */}}
{{- define "belfry.check" -}}
{{- if gt (int .Values.scheduler.replicas) (int .Values.topics.shards) }}
{{- fail (printf "scheduler.replicas is %d and topics.shards is %d: each shard has one scheduler, so the others would own nothing. Lower scheduler.replicas, or raise topics.shards before the topics are made." (int .Values.scheduler.replicas) (int .Values.topics.shards)) }}
{{- end }}
{{- if gt (int .Values.topics.replication) (int .Values.kafka.count) }}
{{- fail (printf "topics.replication is %d and kafka.count is %d: a topic cannot have more replicas than there are brokers. Lower topics.replication, or correct kafka.count." (int .Values.topics.replication) (int .Values.kafka.count)) }}
{{- end }}
{{- $leastGrace := add (int .Values.drainSeconds) 30 | int }}
{{- if lt (int .Values.terminationGraceSeconds) $leastGrace }}
{{- fail (printf "terminationGraceSeconds is %d and drainSeconds is %d: Kubernetes would kill a worker whose runs may still go on. Set terminationGraceSeconds to %d or more." (int .Values.terminationGraceSeconds) (int .Values.drainSeconds) $leastGrace) }}
{{- end }}
{{- with .Values.test.pool }}
{{- if not (hasKey $.Values.pools .) }}
{{- fail (printf "test.pool is %q, which is no pool: name one of %s." . (keys $.Values.pools | sortAlpha | join ", ")) }}
{{- end }}
{{- if include "belfry.setsVariable" (list (get $.Values.pools .) "BELFRY_TRUSTED_KEYS") }}
{{- fail (printf "test.pool is %q, which only runs signed jobs, and the job of helm test is not signed: name another pool, or \"\" for no test." .) }}
{{- end }}
{{- end }}
{{- range $name, $pool := .Values.pools }}
{{- if gt (int $pool.replicas) (int $.Values.topics.partitions) }}
{{- fail (printf "pools.%s.replicas is %d and topics.partitions is %d: a worker without a partition runs nothing. Lower the replicas, or raise topics.partitions (for topics that exist: belfry topics resize runs.CLUSTER retries.CLUSTER --partitions N)." $name (int $pool.replicas) (int $.Values.topics.partitions)) }}
{{- end }}
{{- end }}
{{- if and (gt (int .Values.server.replicas) 1) (not .Values.server.sessionSecret) }}
{{- fail "server.replicas is above 1 and server.sessionSecret is empty: a session of one server would be unknown to the others. Name a Secret with the key session-key." }}
{{- end }}
{{- if and .Values.jobs (.Values.jobsFrom).existingConfigMap }}
{{- fail "jobs and jobsFrom.existingConfigMap are both set, but the schedulers mount only one ConfigMap. Move the files of jobs into yours." }}
{{- end }}
{{- if and (.Values.jobsFrom).path (not .Values.scheduler.volumeMounts) }}
{{- fail "jobsFrom.path is set, but no volume is mounted there. Add it to scheduler.volumes and scheduler.volumeMounts." }}
{{- end }}
{{- if kindIs "map" (.Values.server.env).BELFRY_HOST }}
{{- fail "server.env.BELFRY_HOST cannot use valueFrom, because the chart adds the names of the Service to it. Write the names as text." }}
{{- end }}
{{- $sasl := .Values.kafka.sasl }}
{{- if has $sasl.mechanism (list "OAUTHBEARER" "AWS_MSK_IAM") }}
{{- if not .Values.kafka.tls.enabled }}
{{- fail (printf "kafka.sasl.mechanism is %s without kafka.tls.enabled: the token would be readable on the way. Enable TLS." $sasl.mechanism) }}
{{- end }}
{{- if and (eq $sasl.mechanism "OAUTHBEARER") (or (not $sasl.existingSecret) (ne (empty $sasl.oauth.tokenUrl) (empty $sasl.oauth.clientId))) }}
{{- fail "OAUTHBEARER needs kafka.sasl.existingSecret: with the key client-secret, and both kafka.sasl.oauth.tokenUrl and clientId; or with the key token, and neither." }}
{{- end }}
{{- else if and $sasl.mechanism (not (and $sasl.user $sasl.existingSecret)) }}
{{- fail "kafka.sasl.mechanism is set: kafka.sasl.user and kafka.sasl.existingSecret (a Secret with the key password) are needed too." }}
{{- end }}
{{- if and (eq .Values.kafka.sasl.mechanism "PLAIN") (not .Values.kafka.tls.enabled) }}
{{- fail "kafka.sasl.mechanism is PLAIN without kafka.tls.enabled: the password would be readable on the way. Enable TLS, or use SCRAM-SHA-512." }}
{{- end }}
{{- if and .Values.kafka.tls.clientCertificate (not .Values.kafka.tls.existingSecret) }}
{{- fail "kafka.tls.clientCertificate needs kafka.tls.existingSecret: a Secret with tls.crt and tls.key." }}
{{- end }}
{{- end }}
