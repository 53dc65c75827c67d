{{- define "belfry.name" -}}{{ printf "%s-%s" .Release.Name .Chart.Name | trimSuffix "-belfry" | trunc 40 | trimSuffix "-" }}{{- end }}

{{/* Flux appends +DIGEST to a chart's version, and a tag may have @sha256:DIGEST. A label allows neither. */}}
{{- define "belfry.labelValue" -}}
{{ regexReplaceAll "[^A-Za-z0-9_.-]" (toString . | splitList "@" | first) "_" | trunc 63 | trimAll "-_." }}
{{- end }}

{{- define "belfry.labels" -}}
app.kubernetes.io/name: belfry
app.kubernetes.io/instance: {{ .Release.Name }}
app.kubernetes.io/version: {{ include "belfry.labelValue" (.Values.image.tag | default .Chart.AppVersion) | quote }}
app.kubernetes.io/managed-by: {{ .Release.Service }}
helm.sh/chart: {{ include "belfry.labelValue" (printf "%s-%s" .Chart.Name .Chart.Version) }}
{{- end }}

{{/* What tells the pods of one role: (dict "root" $ "component" NAME). */}}
{{- define "belfry.selector" -}}
app.kubernetes.io/name: belfry
app.kubernetes.io/instance: {{ .root.Release.Name }}
app.kubernetes.io/component: {{ .component }}
{{- end }}

{{- define "belfry.image" -}}
{{ printf "%s/%s:%s" .root.Values.image.registry .image (.root.Values.image.tag | default .root.Chart.AppVersion) }}
{{- with get (.root.Values.image.digests | default dict) .image }}@{{ . }}{{ end }}
{{- end }}

{{/* How to reach Kafka, for every container. */}}
{{- define "belfry.kafkaEnv" -}}
- {name: BELFRY_BROKERS, value: {{ .Values.kafka.brokers | quote }}}
- {name: BELFRY_PREFIX, value: {{ .Values.kafka.prefix | quote }}}
{{- with .Values.kafka.tls }}
{{- if .enabled }}
- {name: BELFRY_TLS, value: "true"}
{{- if .existingSecret }}
- {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
{{- if .clientCertificate }}
- {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
- {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
{{- end }}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.kafka.sasl }}
{{- if .mechanism }}
- {name: BELFRY_SASL_MECHANISM, value: {{ .mechanism }}}
{{- if eq .mechanism "OAUTHBEARER" }}
{{- include "belfry.oauthEnv" .oauth }}
{{- else if ne .mechanism "AWS_MSK_IAM" }}
- {name: BELFRY_SASL_USER, value: {{ .user | quote }}}
- {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
{{- end }}
{{- end }}
{{- end }}
{{- with .Values.kafka.connectTimeout }}
- {name: BELFRY_CONNECT_TIMEOUT, value: {{ . | quote }}}
{{- end }}
{{- with .Values.kafka.maxRequestBytes }}
- {name: BELFRY_MAX_REQUEST_BYTES, value: {{ int64 . | quote }}}
{{- end }}
{{- with .Values.kafka.compression }}
- {name: BELFRY_COMPRESSION, value: {{ . | quote }}}
{{- end }}
{{- with .Values.kafka.requestTimeout }}
- {name: BELFRY_REQUEST_TIMEOUT, value: {{ . | quote }}}
{{- end }}
{{- end }}

{{- define "belfry.oauthEnv" -}}
{{- if .tokenUrl }}
- {name: BELFRY_OAUTH_TOKEN_URL, value: {{ .tokenUrl | quote }}}
- {name: BELFRY_OAUTH_CLIENT_ID, value: {{ .clientId | quote }}}
- {name: BELFRY_OAUTH_CLIENT_SECRET_FILE, value: /etc/belfry/sasl/client-secret}
{{- with .scopes }}
- {name: BELFRY_OAUTH_SCOPES, value: {{ join "," . | quote }}}
{{- end }}
{{- with .audience }}
- {name: BELFRY_OAUTH_AUDIENCE, value: {{ . | quote }}}
{{- end }}
{{- if .privateCA }}
- {name: BELFRY_OAUTH_CA, value: /etc/belfry/sasl/ca.crt}
{{- end }}
{{- else }}
- {name: BELFRY_OAUTH_TOKEN_FILE, value: /etc/belfry/sasl/token}
{{- end }}
{{- with .extensions }}
- {name: BELFRY_OAUTH_EXTENSIONS, value: {{ join "," . | quote }}}
{{- end }}
{{- end }}

{{/* The ports at which pods get their credentials for Kafka, separated by spaces. */}}
{{- define "belfry.credentialPorts" -}}
{{- with .Values.kafka.sasl }}
{{- if eq .mechanism "AWS_MSK_IAM" }}80 443
{{- else if and (eq .mechanism "OAUTHBEARER") .oauth.tokenUrl }}
{{- (urlParse .oauth.tokenUrl).host | regexFind ":[0-9]+$" | trimPrefix ":" | default "443" }}
{{- end }}
{{- end }}
{{- end }}

{{- define "belfry.kafkaMounts" -}}
- {name: tmp, mountPath: /tmp}
{{- if and .Values.kafka.tls.enabled .Values.kafka.tls.existingSecret }}
- {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
{{- end }}
{{- if not (has .Values.kafka.sasl.mechanism (list "" "AWS_MSK_IAM")) }}
- {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
{{- end }}
{{- end }}

{{- define "belfry.kafkaVolumes" -}}
{{- if and .Values.kafka.tls.enabled .Values.kafka.tls.existingSecret }}
- {name: kafka-tls, secret: {secretName: {{ .Values.kafka.tls.existingSecret }}, defaultMode: 0440}}
{{- end }}
{{- if not (has .Values.kafka.sasl.mechanism (list "" "AWS_MSK_IAM")) }}
- {name: kafka-sasl, secret: {secretName: {{ .Values.kafka.sasl.existingSecret }}, defaultMode: 0440}}
{{- end }}
{{- end }}

{{/* Turns a map of variables into a container's list. A value is text, or a map with valueFrom. */}}
{{- define "belfry.envList" -}}
{{- $list := list }}
{{- range $name, $value := . }}
{{- if kindIs "map" $value }}
{{- $list = append $list (dict "name" $name "valueFrom" $value.valueFrom) }}
{{- else }}
{{- $list = append $list (dict "name" $name "value" (toString $value)) }}
{{- end }}
{{- end }}
{{- toYaml $list }}
{{- end }}

{{/* Prints "true" if a role sets a variable itself: (list VALUES NAME). */}}
{{- define "belfry.setsVariable" -}}
{{- $values := first . }}
{{- $found := dig "env" (last .) "" $values }}
{{- range $values.extraEnv }}
{{- $found = or $found (eq .name (last $)) }}
{{- end }}
{{- if $found }}true{{ end }}
{{- end }}
