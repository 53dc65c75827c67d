# The jobs of the suite on a real server. fakeJobs has the same.
jobs:
  - name: greet
    timers: {}
    params: {name: {default: world}}
    outputs: [greeting]
    command: echo "greeting=hello $BELFRY_PARAM_NAME" >> "$BELFRY_OUTPUT"
  - name: flaky
    retries: 1
    retry_backoff: {initial: 1s}
    command: test "$BELFRY_ATTEMPT" = 2
  - name: broken
    retries: 1
    retry_backoff: {initial: 1s}
    command: exit 1
