title: A zone is cut off
description: >-
  A broker, a controller, a scheduler and a worker are cut off at once. The others take
  over. Runs that were staged on the lost worker wait for these timeouts, one after the
  other: 4 s for the election of a controller, 10 s until it ends the broker's session, 8 s
  until the workers' group has formed again (its heartbeat and its rebalance timeout), and 3 s for a
  worker's heartbeat, a scheduler's snapshot and two transactions. That makes 25 s.
  A start that the worker announced just before the cut waits until the worker counts as gone:
  30 s, and at most 5 s for the same heartbeat, snapshot and transactions.
configuration: {pairs: 5}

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
    name: the zone is cut off
    provider: {type: process, path: test/faults/chaos/do, arguments: cut zone-1}
    pauses: {after: 2}
  - type: probe
    name: a run that was due at the cut starts within 35 s of its time
    tolerance: {type: range, target: stdout, range: [0, 35]}
    provider: {type: process, path: test/faults/chaos/do, arguments: lateness}
  - type: action
    name: Kafka and the schedulers notice it
    provider: {type: process, path: test/faults/chaos/do, arguments: wait}
    pauses: {after: 26}
  - type: probe
    name: the latest run starts within 25 s of its time
    tolerance: {type: range, target: stdout, range: [0, 25]}
    provider: {type: process, path: test/faults/chaos/do, arguments: lateness}
  - type: action
    name: the others go on
    provider: {type: process, path: test/faults/chaos/do, arguments: wait}
    pauses: {after: 12}
  - type: probe
    name: at least 99.9 % of the runs start within a second again
    tolerance: {type: range, target: stdout, range: [99.9, 100]}
    provider: {type: process, path: test/faults/chaos/do, arguments: on-time}
  - type: probe
    name: nobody is woken
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: pages}
  - type: probe
    name: no alert fires but the ticket for lost attempts
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: alerts-but RunsLost}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
