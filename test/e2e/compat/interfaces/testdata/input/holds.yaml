jobs:
  - {name: holds/yearly, cluster: cluster-a, schedule: "0 3 1 7 *", command: echo done}
