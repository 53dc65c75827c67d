jobs:
  - {name: held, cluster: cluster-a, schedule: "@every 4s", command: "true"}
