title: Five greedy jobs on default workers
description: >-
  Three jobs hang together, one prints far more than its budget, and one wants more memory than the host has.
  All settings are the defaults. A probe that is due each second waits until the slots count as stuck, and loses no due time.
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
    name: the greedy jobs are due each second
    provider: {type: process, path: test/faults/chaos/do, arguments: crowd jobs}
    pauses: {after: 45}
  - type: probe
    name: the probe is at most 15 s later than in the control
    tolerance: {type: range, target: stdout, range: [0, 15]}
    provider: {type: process, path: test/faults/chaos/do, arguments: extra-lateness}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
