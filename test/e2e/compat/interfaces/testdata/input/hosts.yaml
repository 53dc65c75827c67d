locks: {db: 1}
jobs:
  - {name: hosts/each, each: worker, lock: db, timeout: 1m, stop_on_failure: true, command: env}
  - {name: hosts/timer, timers: {max_pending: 5}, params: {reason: {default: unpaid}}, command: env}
  - {name: hosts/first, schedule: "0 0 1 1 *", command: "false"}
  - {name: hosts/second, needs: [hosts/first], depends_on_past: true, command: "true"}
