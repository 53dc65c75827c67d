title: A broker dies under a thousand messages a second
description: >-
  1200 messages a second are offered with Belfry's client settings to three partitions,
  each on another pair of brokers. Each message goes where the fewest wait for an
  acknowledgement, so all go to the pair that is left. The rate stays above 1000.
tags: [kafka-only]

steady-state-hypothesis:
  title: Nobody feels anything
  probes:
    - type: probe
      name: every partition has a leader
      tolerance: {type: range, target: stdout, range: [0, 0]}
      provider: {type: process, path: test/faults/chaos/do, arguments: leaderless}
    - type: probe
      name: a controller is active
      tolerance: {type: range, target: stdout, range: [1, 1]}
      provider: {type: process, path: test/faults/chaos/do, arguments: controllers}
    - type: probe
      name: Kafka acknowledges at least 1000 messages a second
      tolerance: {type: range, target: stdout, range: [1000, 100000]}
      provider: {type: process, path: test/faults/chaos/do, arguments: messages}

method:
  - type: action
    name: the broker dies
    provider: {type: process, path: test/faults/chaos/do, arguments: kill broker-1}
    pauses: {after: 30}
  - type: probe
    name: Kafka acknowledges at least 1000 messages a second
    tolerance: {type: range, target: stdout, range: [1000, 100000]}
    provider: {type: process, path: test/faults/chaos/do, arguments: messages}

rollbacks:
  - type: action
    name: all is given back
    provider: {type: process, path: test/faults/chaos/do, arguments: heal}
