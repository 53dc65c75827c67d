jobs:
  - name: reported
    cluster: cluster-a
    labels: {team: reports}
    schedule: "* * * * * *"
    seconds: true
    command: "true"
