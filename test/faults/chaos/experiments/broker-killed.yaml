title: A broker is killed
description: >-
  The broker that leads the heartbeats is killed and stays away. Kafka notices after
  broker.session.timeout.ms (9 s). Until then its partitions take no records. Runs are
  with their workers before they are due, and start in time.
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
    name: the broker dies
    provider: {type: process, path: test/faults/chaos/do, arguments: kill beats-leader}
    pauses: {after: 30}
  - type: probe
    name: the latest run starts within 0.5 s of its time
    tolerance: {type: range, target: stdout, range: [0, 0.5]}
    provider: {type: process, path: test/faults/chaos/do, arguments: lateness}
  - type: probe
    name: nobody is woken
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: pages}
  - type: probe
    name: the latest run is at most 0.25 s later than without the attack
    tolerance: {type: range, target: stdout, range: [0, 0.25]}
    provider: {type: process, path: test/faults/chaos/do, arguments: extra-lateness}
  - type: probe
    name: belfry doctor reports the broker, and makes its other checks
    tolerance: {type: range, target: stdout, range: [1, 1]}
    provider: {type: process, path: test/faults/chaos/do, arguments: doctor brokers}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
