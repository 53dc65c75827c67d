jobs:
  - name: version-7/env-file
    cluster: cluster-a
    schedule: ["30 7 1 1 *", "0 10 1 7 *"]
    command: "true"
    env_file: /dev/null
    notify: [{when: [failing], in_a_row: 3, to: hook}]
  - name: version-7/call
    cluster: cluster-a
    timers: {}
    params: {reason: {default: unpaid}}
    http:
      placeholders: true
      url: https://shop.example/orders/{timer_key}/expire
      headers: {Idempotency-Key: "{run_id}"}
      body: {reason: "{params.reason}"}
  - name: version-7/message
    cluster: cluster-a
    timers: {}
    kafka: {placeholders: true, topic: orders, key: "{timer_key}", value: "{due}"}
