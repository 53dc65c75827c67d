jobs:
  - name: expire
    timers: {}
    http: {url: "http://127.0.0.1:8080/expired", sign: {secret: shop}}
    retries: 5
    on_lost: retry
