title: Jobs that compute on default workers
description: >-
  Twenty jobs for each worker compute for 15 s at a time. All settings are the defaults.
  They get no spare slots, and take turns with a probe that loses no due time.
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
    name: twenty jobs for each worker compute
    provider: {type: process, path: test/faults/chaos/do, arguments: compute 20 jobs}
    pauses: {after: 45}
  - type: probe
    name: a worker fills its eight slots, and no more
    tolerance: {type: range, target: stdout, range: [8, 8]}
    provider: {type: process, path: test/faults/chaos/do, arguments: computing}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
