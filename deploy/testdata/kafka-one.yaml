---
# Source: kafka/templates/kafka.yaml
apiVersion: v1
kind: Service
metadata:
  name: kafka-service
  namespace: "kafka"
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
spec:
  selector: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
---
# Source: kafka/templates/kafka.yaml
# Names for the individual nodes. They exist before the nodes are ready, because the
# nodes must vote first.
apiVersion: v1
kind: Service
metadata:
  name: kafka-nodes
  namespace: "kafka"
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
spec:
  clusterIP: None
  publishNotReadyAddresses: true
  selector: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
  ports:
    - {name: kafka, port: 9092, targetPort: kafka}
    - {name: controller, port: 9093, targetPort: controller}
---
# Source: kafka/templates/kafka.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: kafka
  namespace: "kafka"
  labels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
spec:
  serviceName: kafka-nodes
  replicas: 1
  podManagementPolicy: Parallel # a node only becomes ready after the others have voted
  # In an upgrade, a broker is in sync again before the next one stops.
  minReadySeconds: 15
  selector:
    matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
  template:
    metadata:
      labels:
        app.kubernetes.io/instance: kafka
        app.kubernetes.io/name: kafka
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false # they would add variables with the prefix KAFKA_
      terminationGracePeriodSeconds: 120
      securityContext:
        runAsNonRoot: true
        runAsUser: 65533
        runAsGroup: 65533
        fsGroup: 65533
        seccompProfile: {type: RuntimeDefault}
      topologySpreadConstraints:
        - maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
        - maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
          labelSelector:
            matchLabels: {app.kubernetes.io/name: kafka, app.kubernetes.io/instance: kafka}
      containers:
        - name: kafka
          image: ghcr.io/belfry-cron/kafka:dev
          imagePullPolicy: IfNotPresent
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
            - {name: CLUSTER_ID, value: QmVsZnJ5S3ViZXJuZXRlcw}
            - {name: KAFKA_HEAP, value: 512m}
            - {name: KAFKA_PROCESS_ROLES, value: "broker,controller"}
            - {name: KAFKA_CONTROLLER_QUORUM_VOTERS, value: "1@kafka-0.kafka-nodes.kafka.svc:9093"}
            - {name: KAFKA_CONTROLLER_LISTENER_NAMES, value: CONTROLLER}
            - {name: KAFKA_LISTENERS, value: "PLAINTEXT://:9092,CONTROLLER://:9093"}
            - {name: KAFKA_LISTENER_SECURITY_PROTOCOL_MAP, value: "PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT"}
            - {name: KAFKA_DEFAULT_REPLICATION_FACTOR, value: "1"}
            - {name: KAFKA_MIN_INSYNC_REPLICAS, value: "1"}
            - {name: KAFKA_OFFSETS_TOPIC_REPLICATION_FACTOR, value: "1"}
            - {name: KAFKA_TRANSACTION_STATE_LOG_REPLICATION_FACTOR, value: "1"}
            - {name: KAFKA_TRANSACTION_STATE_LOG_MIN_ISR, value: "1"}
            - {name: KAFKA_UNCLEAN_LEADER_ELECTION_ENABLE, value: "false"}
            - {name: KAFKA_AUTO_CREATE_TOPICS_ENABLE, value: "false"}
          ports:
            - {name: kafka, containerPort: 9092}
            - {name: controller, containerPort: 9093}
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
            limits:
              memory: 1200Mi
            requests:
              cpu: 250m
              memory: 900Mi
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
        resources: {requests: {storage: 10Gi}}
