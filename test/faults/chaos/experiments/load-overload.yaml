title: More and more jobs are due
description: >-
  The load doubles until the machine cannot keep up, and is then set to twice the capacity that
  was measured. The timeline shows the knee and the backlog.
  Runs are late beyond the knee, but none is lost or doubled, and no shard is given up.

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
    name: twice as many jobs are due as the machine can run
    provider: {type: process, path: test/faults/chaos/do, arguments: exceed 2 jobs}
    pauses: {after: 15}
  - type: probe
    name: no alert fires but those for late runs and full slots
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: alerts-but RunsLateFast OldestRunWaits NoFreeSlot}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
