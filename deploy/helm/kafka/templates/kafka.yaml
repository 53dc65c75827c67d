{{- if gt (int .Values.replication) (int .Values.replicas) }}
{{- fail (printf "replication is %d and replicas is %d: a topic cannot have more copies than there are brokers. Lower replication." (int .Values.replication) (int .Values.replicas)) }}
{{- end }}
{{- if gt (int .Values.minInSync) (int .Values.replication) }}
{{- fail (printf "minInSync is %d and replication is %d: no record could ever be written. Lower minInSync." (int .Values.minInSync) (int .Values.replication)) }}
{{- end }}
{{- if and (gt (int .Values.replication) 1) (eq (int .Values.minInSync) (int .Values.replication)) }}
{{- fail (printf "minInSync and replication are both %d: nothing could be written while one broker is restarted. Set minInSync to %d." (int .Values.replication) (sub (int .Values.replication) 1)) }}
{{- end }}
{{- $metrics := (.Values.monitoring | default dict).metrics }}
{{- $voters := list }}
{{- range $i := until (int .Values.replicas) }}
{{- $voters = append $voters (printf "%d@kafka-%d.kafka-nodes.%s.svc:9093" (add $i 1) $i $.Release.Namespace) }}
{{- end }}
apiVersion: v1
kind: Service
metadata:
  name: {{ .Values.service }}
  namespace: {{ $.Release.Namespace | quote }}
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
spec:
  selector: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
---
# Names for the individual nodes. They exist before the nodes are ready, because the
# nodes must vote first.
apiVersion: v1
kind: Service
metadata:
  name: kafka-nodes
  namespace: {{ $.Release.Namespace | quote }}
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: controller, port: 9093, targetPort: controller}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
  namespace: {{ $.Release.Namespace | quote }}
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
spec:
  serviceName: kafka-nodes
  replicas: {{ .Values.replicas }}
  podManagementPolicy: Parallel # a node only becomes ready after the others have voted
  # In an upgrade, a broker is in sync again before the next one stops.
  minReadySeconds: 15
  selector:
    matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
  template:
    metadata:
      {{- $selector := dict "app.kubernetes.io/name" "kafka" "app.kubernetes.io/instance" .Release.Name }}
      labels:
        {{- merge dict $selector (.Values.podLabels | default dict) | toYaml | nindent 8 }}
      {{- with .Values.podAnnotations }}
      annotations:
        {{- toYaml . | nindent 8 }}
      {{- end }}
    spec:
      {{- range $key := list "nodeSelector" "tolerations" "affinity" }}
      {{- with index $.Values $key }}
      {{ $key }}:
        {{- toYaml . | nindent 8 }}
      {{- end }}
      {{- end }}
      automountServiceAccountToken: false
      enableServiceLinks: false # they would add variables with the prefix KAFKA_
      terminationGracePeriodSeconds: {{ .Values.terminationGraceSeconds }}
      securityContext:
        runAsNonRoot: true
        runAsUser: 65533
        runAsGroup: 65533
        fsGroup: 65533
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        {{- range .Values.topologySpreadConstraints }}
        - {{ set (deepCopy .) "labelSelector" (.labelSelector | default (dict "matchLabels" $selector)) | toYaml | indent 10 | trim }}
        {{- else }}
        {{- range list "topology.kubernetes.io/zone" "kubernetes.io/hostname" }}
        - maxSkew: 1
          topologyKey: {{ . }}
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ $.Release.Name }}}
        {{- end }}
        {{- end }}
      containers:
        - name: kafka
          image: {{ printf "%s/kafka:%s" .Values.image.registry (.Values.image.tag | default .Chart.AppVersion) }}{{ with .Values.image.digest }}@{{ . }}{{ end }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          command:
            - /bin/bash
            - -euc
            - |
              export KAFKA_NODE_ID=$((${HOSTNAME##*-} + 1))
              export KAFKA_ADVERTISED_LISTENERS=PLAINTEXT://$HOSTNAME.kafka-nodes.$NAMESPACE.svc:9092
              unset NAMESPACE
              exec /opt/kafka/bin/start
          securityContext:
            allowPrivilegeEscalation: false
            readOnlyRootFilesystem: true
            capabilities: {drop: [ALL]}
          env:
            - {name: NAMESPACE, valueFrom: {fieldRef: {fieldPath: metadata.namespace}}}
            - {name: CLUSTER_ID, value: {{ .Values.clusterId }}}
            - {name: KAFKA_HEAP, value: {{ .Values.heap }}}
            - {name: KAFKA_PROCESS_ROLES, value: "broker,controller"}
            - {name: KAFKA_CONTROLLER_QUORUM_VOTERS, value: {{ join "," $voters | quote }}}
            - {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
            - {name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092,CONTROLLER://:9093"}
            - {name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, value: "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"}
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: {{ .Values.replication | quote }}}
            - {name: KAFKA_MIN_INSYNC_REPLICAS, value: {{ .Values.minInSync | quote }}}
            - {name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: {{ .Values.replication | quote }}}
            - {name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, value: {{ .Values.replication | quote }}}
            - {name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR, value: {{ .Values.minInSync | quote }}}
            - {name: KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE, value: "false"}
            - {name: KAFKA_AUTO_CREATE_TOPICS_ENABLE, value: "false"}
            {{- if $metrics }}
            - {name: METRICS_PORT, value: "9404"}
            {{- end }}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
            {{- if $metrics }}
            - {name: metrics, containerPort: 9404}
            {{- end }}
          # Half an hour: after a crash, a broker first reads its logs again, and a restart
          # would make it begin anew.
          startupProbe:
            tcpSocket: {port: kafka}
            periodSeconds: 2
            failureThreshold: 900
          readinessProbe:
            tcpSocket: {port: kafka}
            periodSeconds: 5
          livenessProbe:
            tcpSocket: {port: controller}
            periodSeconds: 20
            failureThreshold: 6
          resources:
            {{- toYaml .Values.resources | nindent 12 }}
          volumeMounts:
            - {name: data, mountPath: /var/lib/kafka}
            - {name: etc, mountPath: /etc/kafka}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: etc, emptyDir: {sizeLimit: 1Mi}}
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
  volumeClaimTemplates:
    - metadata: {name: data}
      spec:
        accessModes: [ReadWriteOnce]
        {{- with .Values.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.storage }}}}
{{- if gt (int .Values.replicas) 1 }}
---
# Only one node at a time may stop, because of min.insync.replicas.
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: kafka
  namespace: {{ $.Release.Namespace | quote }}
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
spec:
  maxUnavailable: 1
  selector:
    matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
{{- end }}
{{- if .Values.networkPolicy.enabled }}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: kafka
  namespace: {{ $.Release.Namespace | quote }}
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}
  policyTypes: [Ingress]
  ingress:
    - ports: [{port: 9092, protocol: TCP}]
    {{- if $metrics }}
    - ports: [{port: 9404, protocol: TCP}]
    {{- end }}
    - from: [{podSelector: {matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: {{ .Release.Name }}}}}]
      ports: [{port: 9093, protocol: TCP}]
{{- end }}
