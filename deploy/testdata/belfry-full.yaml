---
# Source: belfry/templates/policies.yaml
apiVersion: scheduling.k8s.io/v1
kind: PriorityClass
metadata:
  # It belongs to the whole cluster, which can have several installations.
  name: belfry-belfry-control
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
value: 100000
description: Schedulers and servers of Belfry come before workers, whose runs others can take.
---
# Source: belfry/templates/policies.yaml
# Incoming: metrics from everywhere, and the server's pages. Outgoing: DNS, Kafka and its login. By
# default, workers can connect to any address, because commands may need it.
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: belfry
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 9393, protocol: TCP}]
  egress:
    - ports: [{port: 53, protocol: UDP}, {port: 53, protocol: TCP}]
    - ports: [{port: 5353, protocol: UDP}, {port: 5353, protocol: TCP}] # the name servers of OpenShift
    - ports:
        - {port: 9092, protocol: TCP}
        - {port: 9094, protocol: TCP}
        - {port: 9096, protocol: TCP}
---
# Source: belfry/templates/policies.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: belfry-server
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: server
  policyTypes: [Ingress, Egress]
  ingress:
    - ports: [{port: 8080, protocol: TCP}]
  egress:
    - ports: # single sign-on and the targets of notices
        - {port: 80, protocol: TCP}
        - {port: 443, protocol: TCP}
---
# Source: belfry/templates/policies.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: belfry-worker-a
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: worker-a
  policyTypes: [Egress]
  egress: [{}]
---
# Source: belfry/templates/policies.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: belfry-worker-retry-a
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  podSelector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: worker-retry-a
  policyTypes: [Egress]
  egress: [{}]
---
# Source: belfry/templates/scheduler.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: belfry-scheduler
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: scheduler
---
# Source: belfry/templates/server.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: belfry-server
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: server
---
# Source: belfry/templates/workers.yaml
apiVersion: policy/v1
kind: PodDisruptionBudget
metadata:
  name: belfry-worker-a
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  maxUnavailable: 1
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: worker-a
---
# Source: belfry/templates/workers.yaml
apiVersion: v1
kind: ServiceAccount
metadata:
  name: "belfry-worker-a"
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
automountServiceAccountToken: false
---
# Source: belfry/templates/scheduler.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: belfry-jobs
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
data:
  jobs.yaml: 'jobs: []'
---
# Source: belfry/templates/workers.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: belfry-worker-a
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
data:
  policy.yaml: |
    namespaces:
    - db
    - reports
---
# Source: belfry/templates/workers.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: belfry-worker-a-belfry
  namespace: "db"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
rules:
  - {apiGroups: [batch], resources: [cronjobs], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], verbs: [create, get, patch, delete]}
  - {apiGroups: [""], resources: [pods, events], verbs: [list]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
---
# Source: belfry/templates/workers.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: belfry-worker-a-belfry
  namespace: "reports"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
rules:
  - {apiGroups: [batch], resources: [cronjobs], verbs: [get]}
  - {apiGroups: [batch], resources: [jobs], verbs: [create, get, patch, delete]}
  - {apiGroups: [""], resources: [pods, events], verbs: [list]}
  - {apiGroups: [""], resources: [pods/log], verbs: [get]}
  - {apiGroups: [""], resources: [secrets], verbs: [create]}
---
# Source: belfry/templates/workers.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: belfry-worker-a-belfry
  namespace: "db"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: belfry-worker-a-belfry}
subjects:
  - {kind: ServiceAccount, name: "belfry-worker-a", namespace: "belfry"}
---
# Source: belfry/templates/workers.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: belfry-worker-a-belfry
  namespace: "reports"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: belfry-worker-a-belfry}
subjects:
  - {kind: ServiceAccount, name: "belfry-worker-a", namespace: "belfry"}
---
# Source: belfry/templates/server.yaml
apiVersion: v1
kind: Service
metadata:
  name: belfry-server
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  selector:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/component: server
  ports:
    - {name: http, port: 8080, targetPort: http}
---
# Source: belfry/templates/scheduler.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: belfry-scheduler
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
    app.kubernetes.io/component: scheduler
spec:
  replicas: 2
  minReadySeconds: 2
  revisionHistoryLimit: 5
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: scheduler
  template:
    metadata:
      labels:
        app.kubernetes.io/component: scheduler
        app.kubernetes.io/instance: belfry
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: belfry
        app.kubernetes.io/version: 1.2.3
        helm.sh/chart: belfry-0.1.0
      annotations:
        checksum/config: fc112fcaab73f3ad8419f84f1c8df21d0418deed7dd488a109598ba65e93a9b5
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets:
        - name: pull
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: scheduler
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: scheduler
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      terminationGracePeriodSeconds: 30
      priorityClassName: belfry-belfry-control
      containers:
        - name: belfry
          image: ghcr.io/belfry-cron/scheduler:1.2.3
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          env:
            - {name: BELFRY_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: BELFRY_CREATE_TOPICS, value: "false"}
            - {name: BELFRY_BROKERS, value: "kafka-service.kafka.svc:9092"}
            - {name: BELFRY_PREFIX, value: "belfry."}
            - {name: BELFRY_TLS, value: "true"}
            - {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
            - {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
            - {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
            - {name: BELFRY_SASL_MECHANISM, value: SCRAM-SHA-512}
            - {name: BELFRY_SASL_USER, value: "belfry"}
            - {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
            - name: BELFRY_LEAD
              value: 35s
            - name: BELFRY_JOBS
              value: /etc/belfry/jobs
          ports:
            - {name: metrics, containerPort: 9393}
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
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 64Mi
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
            - {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
            - mountPath: /etc/belfry/jobs
              name: jobs
              readOnly: true
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        - {name: kafka-tls, secret: {secretName: kafka-tls, defaultMode: 0440}}
        - {name: kafka-sasl, secret: {secretName: kafka-sasl, defaultMode: 0440}}
        - configMap:
            name: belfry-jobs
          name: jobs
---
# Source: belfry/templates/server.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: belfry-server
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
    app.kubernetes.io/component: server
spec:
  replicas: 2
  minReadySeconds: 2
  revisionHistoryLimit: 5
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: server
  template:
    metadata:
      labels:
        app.kubernetes.io/component: server
        app.kubernetes.io/instance: belfry
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: belfry
        app.kubernetes.io/version: 1.2.3
        helm.sh/chart: belfry-0.1.0
      annotations:
        checksum/config: fc112fcaab73f3ad8419f84f1c8df21d0418deed7dd488a109598ba65e93a9b5
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets:
        - name: pull
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: server
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: server
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      terminationGracePeriodSeconds: 30
      priorityClassName: belfry-belfry-control
      containers:
        - name: belfry
          image: ghcr.io/belfry-cron/server:1.2.3
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          env:
            - {name: BELFRY_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: BELFRY_CREATE_TOPICS, value: "false"}
            - {name: BELFRY_BROKERS, value: "kafka-service.kafka.svc:9092"}
            - {name: BELFRY_PREFIX, value: "belfry."}
            - {name: BELFRY_TLS, value: "true"}
            - {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
            - {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
            - {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
            - {name: BELFRY_SASL_MECHANISM, value: SCRAM-SHA-512}
            - {name: BELFRY_SASL_USER, value: "belfry"}
            - {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
            - name: BELFRY_HTTP
              value: :8080
            - name: BELFRY_DATA
              value: /var/lib/belfry
            - name: BELFRY_PUBLIC_URL
              value: http://localhost:8080
            - name: BELFRY_PROXY
              value: 10.0.0.0/8
            - name: BELFRY_SESSION_KEY
              value: /etc/belfry/session/session-key
            - name: BELFRY_NOTICES
              value: /etc/belfry/notices/notices.yaml
            - name: BELFRY_HOST
              value: belfry-server,belfry-server.belfry,belfry-server.belfry.svc,belfry-server.belfry.svc.cluster.local
            - name: BELFRY_OIDC_ISSUER
              value: https://login.example.org
          ports:
            - {name: metrics, containerPort: 9393}
            - containerPort: 8080
              name: http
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
            limits:
              memory: 512Mi
            requests:
              cpu: 50m
              memory: 128Mi
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
            - {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
            - mountPath: /var/lib/belfry
              name: data
            - mountPath: /etc/belfry/session
              name: session
              readOnly: true
            - mountPath: /etc/belfry/notices
              name: notices
              readOnly: true
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        - {name: kafka-tls, secret: {secretName: kafka-tls, defaultMode: 0440}}
        - {name: kafka-sasl, secret: {secretName: kafka-sasl, defaultMode: 0440}}
        - emptyDir:
            sizeLimit: 2Gi
          name: data
        - name: session
          secret:
            defaultMode: 288
            secretName: session
        - name: notices
          secret:
            defaultMode: 288
            secretName: targets
---
# Source: belfry/templates/workers.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: belfry-worker-a
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
    app.kubernetes.io/component: worker-a
spec:
  replicas: 2
  minReadySeconds: 2
  revisionHistoryLimit: 5
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: worker-a
  template:
    metadata:
      labels:
        app.kubernetes.io/component: worker-a
        app.kubernetes.io/instance: belfry
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: belfry
        app.kubernetes.io/version: 1.2.3
        helm.sh/chart: belfry-0.1.0
      annotations:
        checksum/config: fc112fcaab73f3ad8419f84f1c8df21d0418deed7dd488a109598ba65e93a9b5
        checksum/policy: bbc05cc84f80f76fe0808333d2932e3ffef3d56516f0762d3cbc9f997a6db1cd
    spec:
      automountServiceAccountToken: true
      serviceAccountName: "belfry-worker-a"
      enableServiceLinks: false
      imagePullSecrets:
        - name: pull
      securityContext:
        runAsUser: 0
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: worker-a
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: worker-a
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      terminationGracePeriodSeconds: 60
      containers:
        - name: belfry
          image: example.org/reports:1
          imagePullPolicy: IfNotPresent
          securityContext:
            privileged: true
          env:
            - {name: BELFRY_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: BELFRY_CREATE_TOPICS, value: "false"}
            - {name: BELFRY_BROKERS, value: "kafka-service.kafka.svc:9092"}
            - {name: BELFRY_PREFIX, value: "belfry."}
            - {name: BELFRY_TLS, value: "true"}
            - {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
            - {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
            - {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
            - {name: BELFRY_SASL_MECHANISM, value: SCRAM-SHA-512}
            - {name: BELFRY_SASL_USER, value: "belfry"}
            - {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
            - name: BELFRY_SLOTS
              value: "8"
            - name: BELFRY_SOFT_SLOTS
              value: "true"
            - name: BELFRY_CLUSTER
              value: cluster-a
            - name: BELFRY_QUEUE
              value: runs
            - name: BELFRY_DRAIN
              value: 30s
            - name: XDG_STATE_HOME
              value: /tmp/state
            - name: BELFRY_TRUSTED_KEYS
              value: /rules/deploy.key.pub
            - name: BELFRY_SECRETS_DIR
              value: /etc/belfry/secrets
            - name: BELFRY_LABEL
              value: disk=ssd,zone=a
            - name: BELFRY_IN_CLUSTER
              value: "true"
            - name: BELFRY_POLICY
              value: /etc/belfry/policy/policy.yaml
          ports:
            - {name: metrics, containerPort: 9393}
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
            limits:
              memory: 1Gi
            requests:
              cpu: 250m
              memory: 256Mi
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
            - {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
            - mountPath: /etc/belfry/secrets
              name: secrets
              readOnly: true
            - mountPath: /etc/belfry/policy
              name: belfry-policy
              readOnly: true
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 1Gi}}
        - {name: kafka-tls, secret: {secretName: kafka-tls, defaultMode: 0440}}
        - {name: kafka-sasl, secret: {secretName: kafka-sasl, defaultMode: 0440}}
        - name: secrets
          secret:
            defaultMode: 288
            secretName: jobs
        - configMap:
            name: belfry-worker-a
          name: belfry-policy
---
# Source: belfry/templates/workers.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: belfry-worker-retry-a
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
    app.kubernetes.io/component: worker-retry-a
spec:
  replicas: 1
  minReadySeconds: 2
  revisionHistoryLimit: 5
  strategy:
    type: RollingUpdate
    rollingUpdate: {maxSurge: 1, maxUnavailable: 0}
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
      app.kubernetes.io/component: worker-retry-a
  template:
    metadata:
      labels:
        app.kubernetes.io/component: worker-retry-a
        app.kubernetes.io/instance: belfry
        app.kubernetes.io/managed-by: Helm
        app.kubernetes.io/name: belfry
        app.kubernetes.io/version: 1.2.3
        helm.sh/chart: belfry-0.1.0
      annotations:
        checksum/config: fc112fcaab73f3ad8419f84f1c8df21d0418deed7dd488a109598ba65e93a9b5
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets:
        - name: pull
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      topologySpreadConstraints:
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: worker-retry-a
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: topology.kubernetes.io/zone
          whenUnsatisfiable: ScheduleAnyway
        - labelSelector:
            matchLabels:
              app.kubernetes.io/component: worker-retry-a
              app.kubernetes.io/instance: belfry
              app.kubernetes.io/name: belfry
          maxSkew: 1
          topologyKey: kubernetes.io/hostname
          whenUnsatisfiable: ScheduleAnyway
      terminationGracePeriodSeconds: 60
      containers:
        - name: belfry
          image: ghcr.io/belfry-cron/worker:1.2.3
          imagePullPolicy: IfNotPresent
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          env:
            - {name: BELFRY_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
            - {name: BELFRY_CREATE_TOPICS, value: "false"}
            - {name: BELFRY_BROKERS, value: "kafka-service.kafka.svc:9092"}
            - {name: BELFRY_PREFIX, value: "belfry."}
            - {name: BELFRY_TLS, value: "true"}
            - {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
            - {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
            - {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
            - {name: BELFRY_SASL_MECHANISM, value: SCRAM-SHA-512}
            - {name: BELFRY_SASL_USER, value: "belfry"}
            - {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
            - name: BELFRY_RETRY_SLOTS
              value: "4"
            - name: BELFRY_SOFT_SLOTS
              value: "true"
            - name: BELFRY_CLUSTER
              value: cluster-a
            - name: BELFRY_QUEUE
              value: retries
            - name: BELFRY_DRAIN
              value: 30s
            - name: XDG_STATE_HOME
              value: /tmp/state
          ports:
            - {name: metrics, containerPort: 9393}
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
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
            - {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 1Gi}}
        - {name: kafka-tls, secret: {secretName: kafka-tls, defaultMode: 0440}}
        - {name: kafka-sasl, secret: {secretName: kafka-sasl, defaultMode: 0440}}
---
# Source: belfry/templates/policies.yaml
apiVersion: monitoring.coreos.com/v1
kind: PodMonitor
metadata:
  name: belfry
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
spec:
  selector:
    matchLabels:
      app.kubernetes.io/name: belfry
      app.kubernetes.io/instance: belfry
  podMetricsEndpoints:
    - port: metrics
      interval: 5s
      honorLabels: true
      relabelings: # alerts and dashboards know the roles by these names
        - sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component]
          regex: (scheduler|server|worker).*
          targetLabel: job
          replacement: belfry-$1
        - {targetLabel: installation, replacement: "belfry"}
    # Servers expose the state of jobs at a separate path.
    - port: metrics
      path: /metrics/jobs
      interval: 1m
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: server, action: keep}
        - {targetLabel: job, replacement: belfry-jobs}
        - {targetLabel: installation, replacement: "belfry"}
    - port: metrics
      path: /metrics/jobs
      params: {job: ["heartbeat-*"]}
      interval: 5s
      relabelings:
        - {sourceLabels: [__meta_kubernetes_pod_label_app_kubernetes_io_component], regex: server, action: keep}
        - {targetLabel: job, replacement: belfry-heartbeat}
        - {targetLabel: installation, replacement: "belfry"}
---
# Source: belfry/templates/tests/fires.yaml
# A job of its own is put into force, run, waited for, and deleted: the whole way
# through scheduler, Kafka and worker.
apiVersion: v1
kind: Pod
metadata:
  name: belfry-test
  namespace: "belfry"
  labels:
    app.kubernetes.io/component: test
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/name: belfry
  annotations:
    helm.sh/hook: test
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  restartPolicy: Never
  automountServiceAccountToken: false
  enableServiceLinks: false
  imagePullSecrets:
    - name: pull
  securityContext:
    fsGroup: 65532
    runAsGroup: 65532
    runAsNonRoot: true
    runAsUser: 65532
    seccompProfile:
      type: RuntimeDefault
  containers:
    - name: test
      image: ghcr.io/belfry-cron/worker:1.2.3
      imagePullPolicy: IfNotPresent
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
          clusters: [cluster-a]
          jobs:
            - name: helm-test/fires
              cluster: cluster-a
              command: echo fired
          JOB
          belfry apply --file /tmp/test.yaml
          timeout 150 belfry run helm-test/fires --follow &
          wait $!
      securityContext:
        allowPrivilegeEscalation: false
        capabilities:
          drop:
          - ALL
        readOnlyRootFilesystem: true
      env:
        - {name: BELFRY_WAIT, value: 1m}
        - {name: BELFRY_BROKERS, value: "kafka-service.kafka.svc:9092"}
        - {name: BELFRY_PREFIX, value: "belfry."}
        - {name: BELFRY_TLS, value: "true"}
        - {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
        - {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
        - {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
        - {name: BELFRY_SASL_MECHANISM, value: SCRAM-SHA-512}
        - {name: BELFRY_SASL_USER, value: "belfry"}
        - {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
      resources:
        requests: {cpu: 50m, memory: 64Mi}
        limits: {memory: 256Mi}
      volumeMounts:
        - {name: tmp, mountPath: /tmp}
        - {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
        - {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
  volumes:
    - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
    - {name: kafka-tls, secret: {secretName: kafka-tls, defaultMode: 0440}}
    - {name: kafka-sasl, secret: {secretName: kafka-sasl, defaultMode: 0440}}
---
# Source: belfry/templates/topics.yaml
# Runs before the roles start and at each upgrade. It does not change existing topics.
apiVersion: batch/v1
kind: Job
metadata:
  # kubectl apply cannot change a Job, so other values give it another name.
  name: belfry-topics-dd511874
  namespace: "belfry"
  labels:
    app.kubernetes.io/name: belfry
    app.kubernetes.io/instance: belfry
    app.kubernetes.io/version: "1.2.3"
    app.kubernetes.io/managed-by: Helm
    helm.sh/chart: belfry-0.1.0
  annotations:
    helm.sh/hook: pre-install,pre-upgrade
    helm.sh/hook-delete-policy: before-hook-creation,hook-succeeded
spec:
  backoffLimit: 3
  activeDeadlineSeconds: 300
  ttlSecondsAfterFinished: 3600
  template:
    metadata:
      labels:
        app.kubernetes.io/component: topics
        app.kubernetes.io/instance: belfry
        app.kubernetes.io/name: belfry
    spec:
      restartPolicy: Never
      automountServiceAccountToken: false
      enableServiceLinks: false
      imagePullSecrets:
        - name: pull
      securityContext:
        fsGroup: 65532
        runAsGroup: 65532
        runAsNonRoot: true
        runAsUser: 65532
        seccompProfile:
          type: RuntimeDefault
      containers:
        - name: topics
          image: ghcr.io/belfry-cron/scheduler:1.2.3
          imagePullPolicy: IfNotPresent
          command:
            - /usr/bin/belfry
            - topics
            - create
            - --clusters=cluster-a
            - --shards=8
            - --partitions=12
            - --replication=3
            - --wait=2m
          securityContext:
            allowPrivilegeEscalation: false
            capabilities:
              drop:
              - ALL
            readOnlyRootFilesystem: true
          env:
            - {name: BELFRY_BROKERS, value: "kafka-service.kafka.svc:9092"}
            - {name: BELFRY_PREFIX, value: "belfry."}
            - {name: BELFRY_TLS, value: "true"}
            - {name: BELFRY_TLS_CA, value: /etc/belfry/tls/ca.crt}
            - {name: BELFRY_TLS_CERT, value: /etc/belfry/tls/tls.crt}
            - {name: BELFRY_TLS_KEY, value: /etc/belfry/tls/tls.key}
            - {name: BELFRY_SASL_MECHANISM, value: SCRAM-SHA-512}
            - {name: BELFRY_SASL_USER, value: "belfry"}
            - {name: BELFRY_SASL_PASSWORD_FILE, value: /etc/belfry/sasl/password}
            - {name: BELFRY_PLACE_LANES, value: "true"}
            - {name: BELFRY_TIMERS_IF_ALLOWED, value: "true"}
          resources:
            requests: {cpu: 50m, memory: 64Mi}
            limits: {memory: 256Mi}
          volumeMounts:
            - {name: tmp, mountPath: /tmp}
            - {name: kafka-tls, mountPath: /etc/belfry/tls, readOnly: true}
            - {name: kafka-sasl, mountPath: /etc/belfry/sasl, readOnly: true}
      volumes:
        - {name: tmp, emptyDir: {sizeLimit: 64Mi}}
        - {name: kafka-tls, secret: {secretName: kafka-tls, defaultMode: 0440}}
        - {name: kafka-sasl, secret: {secretName: kafka-sasl, defaultMode: 0440}}
