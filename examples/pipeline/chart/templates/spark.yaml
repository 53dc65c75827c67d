{{- $image := printf "%s/worker-spark:%s" .Values.image.registry (.Values.image.tag | default .Chart.AppVersion) -}}
# The driver creates the pods of its executors.
apiVersion: v1
kind: ServiceAccount
metadata:
  name: pipeline-hourly
  labels: {{ include "pipeline.labels" "pipeline-hourly" }}
automountServiceAccountToken: false
---
apiVersion: rbac.authorization.k8s.io/v1
kind: Role
metadata:
  name: pipeline-hourly
  labels: {{ include "pipeline.labels" "pipeline-hourly" }}
rules:
  - {apiGroups: [""], resources: [pods], verbs: [create, get, list, watch, patch, delete, deletecollection]}
---
apiVersion: rbac.authorization.k8s.io/v1
kind: RoleBinding
metadata:
  name: pipeline-hourly
  labels: {{ include "pipeline.labels" "pipeline-hourly" }}
roleRef: {apiGroup: rbac.authorization.k8s.io, kind: Role, name: pipeline-hourly}
subjects:
  - {kind: ServiceAccount, name: pipeline-hourly, namespace: {{ .Release.Namespace | quote }}}
---
apiVersion: v1
kind: ConfigMap
metadata:
  name: pipeline-spark
  labels: {{ include "pipeline.labels" "pipeline-hourly" }}
data:
  spark-defaults.conf: |
    spark.authenticate true
    spark.kubernetes.namespace {{ .Release.Namespace }}
    spark.kubernetes.container.image {{ $image }}
    spark.kubernetes.container.image.pullPolicy {{ .Values.image.pullPolicy }}
    spark.kubernetes.executor.podTemplateFile /etc/spark/executor.yaml
    # With these, the driver needs no rights but those for pods.
    spark.kubernetes.executor.disableConfigMap true
    spark.kubernetes.driver.service.deleteOnTermination false
    spark.kubernetes.driver.ownPersistentVolumeClaim false
    spark.kubernetes.driver.reusePersistentVolumeClaim false
    {{- range $name, $value := .Values.spark.conf }}
    {{ $name }} {{ kindIs "string" $value | ternary $value (toJson $value) }}
    {{- end }}
  # Spark adds the image, the resources and the variables.
  executor.yaml: |
    apiVersion: v1
    kind: Pod
    metadata:
      labels: {{ include "pipeline.labels" "pipeline-executor" }}
    spec:
      automountServiceAccountToken: false
      enableServiceLinks: false
      securityContext: {{ include "pipeline.podSecurity" 65532 }}
      containers:
        - name: executor
          command: [/opt/pipeline/spark-executor]
          workingDir: /tmp
          securityContext: {{ include "pipeline.containerSecurity" . }}
          volumeMounts: [{name: tmp, mountPath: /tmp}]
      volumes: [{name: tmp, emptyDir: {}}]
---
# Kubernetes never starts it. Belfry copies the template for each attempt of pipeline/hourly,
# and adds the job's variables.
apiVersion: batch/v1
kind: CronJob
metadata:
  name: pipeline-hourly
  labels: {{ include "pipeline.labels" "pipeline-hourly" }}
spec:
  suspend: true
  schedule: "@hourly"
  jobTemplate:
    spec:
      template:
        metadata:
          labels: {{ include "pipeline.labels" "pipeline-hourly" }}
        spec:
          restartPolicy: Never
          serviceAccountName: pipeline-hourly
          automountServiceAccountToken: true
          enableServiceLinks: false
          securityContext: {{ include "pipeline.podSecurity" 65532 }}
          containers:
            - name: driver
              image: {{ $image }}
              imagePullPolicy: {{ .Values.image.pullPolicy }}
              command: [python3, /opt/pipeline/hourly.py]
              workingDir: /tmp
              securityContext: {{ include "pipeline.containerSecurity" . }}
              env:
                - {name: PIPELINE_SPARK, value: "k8s://https://kubernetes.default.svc"}
                - {name: SPARK_CONF_DIR, value: /etc/spark}
                - {name: POD_NAME, valueFrom: {fieldRef: {fieldPath: metadata.name}}}
                - {name: POD_IP, valueFrom: {fieldRef: {fieldPath: status.podIP}}}
                # The pod with this name owns the executors, so they are deleted with it.
                - name: PYSPARK_SUBMIT_ARGS
                  value: --conf spark.kubernetes.driver.pod.name=$(POD_NAME) --conf spark.driver.host=$(POD_IP) pyspark-shell
              resources:
                {{- toYaml .Values.spark.resources | nindent 16 }}
              volumeMounts:
                - {name: spark, mountPath: /etc/spark, readOnly: true}
                - {name: tmp, mountPath: /tmp}
          volumes:
            - {name: spark, configMap: {name: pipeline-spark}}
            - {name: tmp, emptyDir: {}}
