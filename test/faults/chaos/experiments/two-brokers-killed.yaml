title: Two of three brokers are killed
description: >-
  One replica in sync is too few, and Kafka refuses all records. Runs that are with their
  workers and announced start; the others wait until a broker is back. Nothing that
  was acknowledged is lost, nothing is doubled, and somebody is called.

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
    name: two brokers die
    provider: {type: process, path: test/faults/chaos/do, arguments: kill broker-1 broker-2}
    pauses: {after: 50}
  - type: probe
    name: UnderMinIsr pages within 30 s
    tolerance: {type: range, target: stdout, range: [0, 30]}
    provider: {type: process, path: test/faults/chaos/do, arguments: alert UnderMinIsr}
  - type: probe
    name: OfflinePartitions pages within 30 s
    tolerance: {type: range, target: stdout, range: [0, 30]}
    provider: {type: process, path: test/faults/chaos/do, arguments: alert OfflinePartitions}
  - type: probe
    name: CommitsStuck pages within 45 s
    tolerance: {type: range, target: stdout, range: [0, 45]}
    provider: {type: process, path: test/faults/chaos/do, arguments: alert CommitsStuck}
  - type: probe
    name: the alerts share one incident
    tolerance: {type: range, target: stdout, range: [0, 1]}
    provider: {type: process, path: test/faults/chaos/do, arguments: incidents}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
