title: Twice the capacity for two minutes
description: >-
  Greedy jobs ask for twice as many slots as there are, another job keeps failing, and a
  broker dies meanwhile. No slot stays free, no run loses its place, the other jobs get
  their share, and the backlog is gone in at most 1.5 times what the spare slots need.
tags: [overload]
configuration: {pairs: 1}

steady-state-hypothesis:
  title: Nobody feels anything
  probes:
    - type: probe
      name: at least 99.9 % of the runs start within a second
      tolerance: {type: range, target: stdout, range: [99.9, 100]}
      provider: {type: process, path: test/faults/chaos/do, arguments: on-time}
    - type: probe
      name: every partition has a leader
      tolerance: {type: range, target: stdout, range: [0, 0]}
      provider: {type: process, path: test/faults/chaos/do, arguments: leaderless}
    - type: probe
      name: a controller is active
      tolerance: {type: range, target: stdout, range: [1, 1]}
      provider: {type: process, path: test/faults/chaos/do, arguments: controllers}
    - type: probe
      name: every shard has an owner
      tolerance: {type: range, target: stdout, range: [0, 0]}
      provider: {type: process, path: test/faults/chaos/do, arguments: unowned}

method:
  - type: action
    name: greedy jobs ask for twice the slots
    provider: {type: process, path: test/faults/chaos/do, arguments: flood 2 jobs}
    pauses: {after: 40}
  - type: action
    name: a broker dies
    provider: {type: process, path: test/faults/chaos/do, arguments: kill beats-leader}
    pauses: {after: 80}
  - type: probe
    name: no alert fires but those for late runs, full slots, failed runs and the broker
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: alerts-but RunsLateFast OldestRunWaits NoFreeSlot DeadLettersGrow BrokerDown}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
