title: Schedulers and a broker are killed under jobs that need each other
description: >-
  Beside the usual load, three diamonds of four jobs are due every other second, across the shards.
  One scheduler dies, then a broker and a second scheduler. The diamonds wait for their shards,
  and no run is lost, doubled, started before its needs or given the outputs of another due time.
tags: [diamond]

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
    - type: probe
      name: nobody is woken
      tolerance: {type: range, target: stdout, range: [0, 0]}
      provider: {type: process, path: test/faults/chaos/do, arguments: pages}
    - type: probe
      name: the watchdog is heard
      tolerance: {type: range, target: stdout, range: [0, 120]}
      provider: {type: process, path: test/faults/chaos/do, arguments: watchdog}

method:
  - type: action
    name: a scheduler dies
    provider: {type: process, path: test/faults/chaos/do, arguments: kill scheduler-1}
    pauses: {after: 8}
  - type: action
    name: a broker dies
    provider: {type: process, path: test/faults/chaos/do, arguments: kill broker-1}
    pauses: {after: 3}
  - type: action
    name: a second scheduler dies
    provider: {type: process, path: test/faults/chaos/do, arguments: kill scheduler-2}
    pauses: {after: 25}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
