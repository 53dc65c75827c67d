jobs:
  - name: version-8/output
    cluster: cluster-a
    command: "true"
    output_limit: 2MiB
    pause_after_failures: 3
    notify: [{when: [output], to: hook}]
  - name: version-8/call
    cluster: cluster-a
    http:
      url: https://shop.example/health
      require_body: '"status": *"ok"'
      forbid_body: (?i)error
