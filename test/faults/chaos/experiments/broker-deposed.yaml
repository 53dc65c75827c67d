title: A broker loses its controllers, but not its clients
description: >-
  The leader of the timers cannot reach any controller. When its session ends (9 s), Kafka elects
  another leader. The old one does not learn of that, and answers fetches with no records and no
  error. A reader that stays with it misses new timers, and fires those that were cancelled.
  A transaction may wait for the old leader for request.timeout.ms (30 s). Scheduled runs are
  with their workers 35 s ahead, so they stay on time. A timer needs a transaction when it is
  due, so it may be late by those 30 s, and by 5 s more to find the new leader. The cut lasts
  60 s, so a timer that is set after the election and waits for the repair is 45 s late.
tags: [timers]

steady-state-hypothesis:
  title: Nobody feels anything
  probes:
    - type: probe
      name: at least 99.9 % of the runs start within a second
      tolerance: {type: range, target: stdout, range: [99.9, 100]}
      provider: {type: process, path: test/faults/chaos/do, arguments: on-time}
    - type: probe
      name: timers start within 5 s, or the machine is too busy to judge their lateness
      tolerance: {type: range, target: stdout, range: [0, 5]}
      provider: {type: process, path: test/faults/chaos/do, arguments: timer-late}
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
    name: the broker is cut off from the controllers
    provider: {type: process, path: test/faults/chaos/do, arguments: depose timers-leader}
    pauses: {after: 60}
  - type: probe
    name: the latest run starts within 0.5 s of its time
    tolerance: {type: range, target: stdout, range: [0, 0.5]}
    provider: {type: process, path: test/faults/chaos/do, arguments: lateness}
  - type: probe
    name: the latest timer starts within 35 s of its time
    tolerance: {type: range, target: stdout, range: [0, 35]}
    provider: {type: process, path: test/faults/chaos/do, arguments: timer-late}
  - type: probe
    name: nobody is woken
    tolerance: {type: range, target: stdout, range: [0, 0]}
    provider: {type: process, path: test/faults/chaos/do, arguments: pages}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
