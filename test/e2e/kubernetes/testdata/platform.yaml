# What a platform team sets. The sidecar publishes nested folders through a link, as git-sync does.
podLabels: {team: platform}
topics:
  serviceAccount: {create: true}
test:
  serviceAccount: {create: true}
server:
  publicURL: https://belfry.example.org/cron
  ingress: {enabled: true, ingressClassName: nginx}
  service: {type: NodePort}
pools:
  a:
    serviceAccount: {create: true}
    extraEnv:
      - {name: BELFRY_SLOTS, value: "3"}
      - name: BELFRY_SECRET_DSN
        valueFrom: {secretKeyRef: {name: database, key: dsn}}
jobsFrom: {path: /git/current, recursive: true}
scheduler:
  volumes: [{name: git, emptyDir: {}}]
  volumeMounts: [{name: git, mountPath: /git, readOnly: true}]
  initContainers:
    - &clone
      name: clone
      image: ghcr.io/belfry-cron/worker:dev
      workingDir: /git
      command: [sh, -ec]
      args: ['mkdir v1; echo "jobs: []" >v1/jobs.yaml; ln -s v1 current']
      volumeMounts: [{name: git, mountPath: /git}]
      securityContext: {allowPrivilegeEscalation: false, capabilities: {drop: [ALL]}}
  extraContainers:
    - <<: *clone
      name: sync
      args:
        - |
          mkdir -p v2/shop/nightly
          echo 'jobs: [{name: nested, env: {DSN: {secret: dsn}}, command: test "$DSN" = from-the-secret}]' >v2/shop/nightly/jobs.yaml
          ln -sfn v2 current
          trap exit TERM
          sleep infinity &
          wait
