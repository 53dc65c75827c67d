jobs:
  - name: version-9/stalled
    cluster: cluster-a
    command: "true"
    notify: [{when: [stalled], to: hook}]
