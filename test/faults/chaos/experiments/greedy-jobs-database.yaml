title: Jobs that wait for a database on default workers
description: >-
  Twenty jobs for each worker wait 15 s for a PostgreSQL, which has ten connections for each worker. All settings are the defaults.
  They are healthy, so they wait their turn and the database refuses none. A probe loses no due time.
tags: [defaults]

steady-state-hypothesis:
  title: Nobody feels anything
  probes:
    - type: probe
      name: at least 99.9 % of the runs start within a second
      tolerance: {type: range, target: stdout, range: [99.9, 100]}
      provider: {type: process, path: test/faults/chaos/do, arguments: on-time}
    - type: probe
      name: every shard has an owner
      tolerance: {type: range, target: stdout, range: [0, 0]}
      provider: {type: process, path: test/faults/chaos/do, arguments: unowned}

method:
  - type: action
    name: twenty jobs for each worker query the database
    provider: {type: process, path: test/faults/chaos/do, arguments: query 20 jobs}
    pauses: {after: 45}
  - type: probe
    name: the database refuses no connection
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: refused}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
