{{- if not .Values.database }}
apiVersion: v1
kind: ConfigMap
metadata:
  name: pipeline-schema
  labels: {{ include "pipeline.labels" "pipeline-postgres" }}
data:
  schema.sql: |
    {{- .Files.Get "schema.sql" | nindent 4 }}
---
apiVersion: v1
kind: Service
metadata:
  name: pipeline-postgres
  labels: {{ include "pipeline.labels" "pipeline-postgres" }}
spec:
  clusterIP: None
  selector: {{ include "pipeline.labels" "pipeline-postgres" }}
  ports:
    - {name: postgres, port: 5432}
---
apiVersion: apps/v1
kind: StatefulSet
metadata:
  name: pipeline-postgres
  labels: {{ include "pipeline.labels" "pipeline-postgres" }}
spec:
  serviceName: pipeline-postgres
  replicas: 1
  selector:
    matchLabels: {{ include "pipeline.labels" "pipeline-postgres" }}
  template:
    metadata:
      labels: {{ include "pipeline.labels" "pipeline-postgres" }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      terminationGracePeriodSeconds: 60
      securityContext: {{ include "pipeline.podSecurity" 999 }}
      containers:
        - name: postgres
          image: {{ .Values.postgres.image }}
          imagePullPolicy: {{ .Values.image.pullPolicy }}
          securityContext: {{ include "pipeline.containerSecurity" . }}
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
            {{- toYaml .Values.postgres.resources | nindent 12 }}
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
        {{- with .Values.postgres.storageClass }}
        storageClassName: {{ . }}
        {{- end }}
        resources: {requests: {storage: {{ .Values.postgres.storage }}}}
---
apiVersion: networking.k8s.io/v1
kind: NetworkPolicy
metadata:
  name: pipeline-postgres
  labels: {{ include "pipeline.labels" "pipeline-postgres" }}
spec:
  podSelector:
    matchLabels: {{ include "pipeline.labels" "pipeline-postgres" }}
  policyTypes: [Ingress]
  ingress:
    - from:
        - podSelector:
            matchLabels: {{ include "pipeline.labels" "pipeline-web" }}
        - podSelector:
            matchLabels: {{ include "pipeline.labels" "pipeline-hourly" }}
        - podSelector:
            matchLabels: {app.kubernetes.io/name: belfry, app.kubernetes.io/component: worker-spark}
      ports:
        - {port: 5432}
{{- end }}
