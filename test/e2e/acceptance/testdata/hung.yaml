jobs:
  - name: hung
    cluster: cluster-a
    labels: {team: hung}
    schedule: "@every 10s"
    overlap: skip
    command: sleep 900
    notify: {when: stalled, to: hook}
