---
# Source: pipeline/templates/postgres.yaml
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pipeline-postgres
  labels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
spec:
  podSelector:
    matchLabels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {app.kubernetes.io/name: pipeline-web, app.kubernetes.io/part-of: pipeline}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: belfry, app.kubernetes.io/component: worker-spark}
      ports:
        - {port: 5432}
---
# Source: pipeline/templates/spark.yaml
# The driver creates the pods of its executors.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pipeline-hourly
  labels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
automountServiceAccountToken: false
---
# Source: pipeline/templates/pipeline.yaml
# What the jobs need to know. The pool of workers names this Secret.
apiVersion: v1
kind: Secret
metadata:
  name: pipeline
  labels: {app.kubernetes.io/name: pipeline, app.kubernetes.io/part-of: pipeline}
stringData:
  pipeline-brokers: "kafka-service.kafka.svc:9092"
  pipeline-database: "postgresql://pipeline@pipeline-postgres:5432/pipeline"
---
# Source: pipeline/templates/postgres.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: pipeline-schema
  labels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
data:
  schema.sql: |
    CREATE TABLE IF NOT EXISTS regions (
      region  text PRIMARY KEY,
      title   text NOT NULL,
      manager text NOT NULL
    );
    
    CREATE TABLE IF NOT EXISTS sales (
      hour   timestamptz NOT NULL,
      region text        NOT NULL,
      orders bigint      NOT NULL,
      cents  bigint      NOT NULL,
      PRIMARY KEY (hour, region)
    );
    
    -- Which attempt stored an hour: see store in hourly.py.
    CREATE TABLE IF NOT EXISTS loaded (
      hour  timestamptz PRIMARY KEY,
      fence bigint      NOT NULL
    );
---
# Source: pipeline/templates/spark.yaml
apiVersion: v1
kind: ConfigMap
metadata:
  name: pipeline-spark
  labels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
data:
  spark-defaults.conf: |
    spark.authenticate true
    spark.kubernetes.namespace pipeline
    spark.kubernetes.container.image ghcr.io/belfry-cron/worker-spark:dev
    spark.kubernetes.container.image.pullPolicy IfNotPresent
    spark.kubernetes.executor.podTemplateFile /etc/spark/executor.yaml
    # With these, the driver needs no rights but those for pods.
    spark.kubernetes.executor.disableConfigMap true
    spark.kubernetes.driver.service.deleteOnTermination false
    spark.kubernetes.driver.ownPersistentVolumeClaim false
    spark.kubernetes.driver.reusePersistentVolumeClaim false
    spark.driver.memory 512m
    spark.executor.instances 2
    spark.executor.memory 512m
    spark.kubernetes.executor.request.cores 200m
  # Spark adds the image, the resources and the variables.
  executor.yaml: |
    apiVersion: v1
    kind: Pod
    metadata:
      labels: {app.kubernetes.io/name: pipeline-executor, app.kubernetes.io/part-of: pipeline}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: executor
          command: [/opt/pipeline/spark-executor]
          workingDir: /tmp
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
---
# Source: pipeline/templates/spark.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pipeline-hourly
  labels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [create, get, list, watch, patch, delete, deletecollection]}
---
# Source: pipeline/templates/spark.yaml
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pipeline-hourly
  labels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pipeline-hourly}
subjects:
  - {kind: ServiceAccount, name: pipeline-hourly, namespace: "pipeline"}
---
# Source: pipeline/templates/pipeline.yaml
apiVersion: v1
kind: Service
metadata:
  name: pipeline-web
  labels: {app.kubernetes.io/name: pipeline-web, app.kubernetes.io/part-of: pipeline}
spec:
  selector: {app.kubernetes.io/name: pipeline-web, app.kubernetes.io/part-of: pipeline}
  ports:
    - {name: http, port: 80, targetPort: http}
---
# Source: pipeline/templates/postgres.yaml
apiVersion: v1
kind: Service
metadata:
  name: pipeline-postgres
  labels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
spec:
  clusterIP: None
  selector: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
  ports:
    - {name: postgres, port: 5432}
---
# Source: pipeline/templates/pipeline.yaml
apiVersion: apps/v1
kind: Deployment
metadata:
  name: pipeline-web
  labels: {app.kubernetes.io/name: pipeline-web, app.kubernetes.io/part-of: pipeline}
spec:
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: pipeline-web, app.kubernetes.io/part-of: pipeline}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pipeline-web, app.kubernetes.io/part-of: pipeline}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: web
          image: ghcr.io/belfry-cron/pipeline-web:dev
          imagePullPolicy: IfNotPresent
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          env:
            - name: PIPELINE_DATABASE
              valueFrom: {secretKeyRef: {name: pipeline, key: pipeline-database}}
          ports:
            - {name: http, containerPort: 5000}
          readinessProbe:
            httpGet: {path: /, port: http}
          resources:
            limits:
              memory: 256Mi
            requests:
              cpu: 50m
              memory: 64Mi
---
# Source: pipeline/templates/postgres.yaml
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pipeline-postgres
  labels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
spec:
  serviceName: pipeline-postgres
  replicas: 1
  selector:
    matchLabels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
  template:
    metadata:
      labels: {app.kubernetes.io/name: pipeline-postgres, app.kubernetes.io/part-of: pipeline}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: {runAsNonRoot: true, runAsUser: 999, runAsGroup: 999, fsGroup: 999, seccompProfile: {type: RuntimeDefault}}
      containers:
        - name: postgres
          image: postgres:17-trixie
          imagePullPolicy: IfNotPresent
          securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
          # Without a password, so the network policy only admits the pipeline.
          env:
            - {name: POSTGRES_USER, value: pipeline}
            - {name: POSTGRES_HOST_AUTH_METHOD, value: trust}
            - {name: PGDATA, value: /var/lib/postgresql/data/pipeline}
          ports:
            - {name: postgres, containerPort: 5432}
          readinessProbe:
            exec: {command: [pg_isready, -h, localhost, -U, pipeline]}
            timeoutSeconds: 5
          resources:
            limits:
              memory: 512Mi
            requests:
              cpu: 100m
              memory: 128Mi
          volumeMounts:
            - {name: data, mountPath: /var/lib/postgresql/data}
            - {name: schema, mountPath: /docker-entrypoint-initdb.d, readOnly: true}
            - {name: run, mountPath: /var/run/postgresql}
            - {name: tmp, mountPath: /tmp}
      volumes:
        - {name: schema, configMap: {name: pipeline-schema}}
        - {name: run, emptyDir: {}}
        - {name: tmp, emptyDir: {}}
  volumeClaimTemplates:
    - metadata:
        name: data
      spec:
        accessModes: [ReadWriteOnce]
        resources: {requests: {storage: 5Gi}}
---
# Source: pipeline/templates/spark.yaml
# Kubernetes never starts it. Belfry copies the template for each attempt of pipeline/hourly,
# and adds the job's variables.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: pipeline-hourly
  labels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
spec:
  suspend: true
  schedule: "@hourly"
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {app.kubernetes.io/name: pipeline-hourly, app.kubernetes.io/part-of: pipeline}
        spec:
          restartPolicy: Never
          serviceAccountName: pipeline-hourly
          automountServiceAccountToken: true
          enableServiceLinks: false
          securityContext: {runAsNonRoot: true, runAsUser: 65532, runAsGroup: 65532, fsGroup: 65532, seccompProfile: {type: RuntimeDefault}}
          containers:
            - name: driver
              image: ghcr.io/belfry-cron/worker-spark:dev
              imagePullPolicy: IfNotPresent
              command: [python3, /opt/pipeline/hourly.py]
              workingDir: /tmp
              securityContext: {allowPrivilegeEscalation: false, readOnlyRootFilesystem: true, capabilities: {drop: [ALL]}}
              env:
                - {name: PIPELINE_SPARK, value: "k8s://https://kubernetes.default.svc"}
                - {name: SPARK_CONF_DIR, value: /etc/spark}
                - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
                - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
                # The pod with this name owns the executors, so they are deleted with it.
                - name: PYSPARK_SUBMIT_ARGS
                  value: --conf spark.kubernetes.driver.pod.name=$(POD_NAME) --conf spark.driver.host=$(POD_IP) pyspark-shell
              resources:
                limits:
                  memory: 1536Mi
                requests:
                  cpu: 200m
                  memory: 768Mi
              volumeMounts:
                - {name: spark, mountPath: /etc/spark, readOnly: true}
                - {name: tmp, mountPath: /tmp}
          volumes:
            - {name: spark, configMap: {name: pipeline-spark}}
            - {name: tmp, emptyDir: {}}
