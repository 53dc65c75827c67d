defaults: {cluster: cluster-a}
locks: {door: 1}
jobs:
  - name: scheduled
    schedule: "@every 5s"
    command: echo "$BELFRY_DUE"; echo "due=$BELFRY_DUE" >>"$BELFRY_OUTPUT"
    outputs: [due]
  - name: dependant
    needs: [scheduled]
    command: echo "$BELFRY_NEEDS_SCHEDULED_DUE"
  - name: with-file
    env_file: /etc/os-release
    env: {NAME: of the job}
    command: echo "$ID $NAME"
  - name: retried
    command: echo "attempt $BELFRY_ATTEMPT"; test "$BELFRY_ATTEMPT" = 2
    retries: 1
    retry_backoff: {initial: 1s}
  - name: locked
    lock: door
    timeout: 2m
    overlap: allow
    command: date +%s; sleep 2; date +%s
  - name: everywhere
    each: worker
    command: test "$BELFRY_ATTEMPT" = 2 && echo "$BELFRY_WORKER"
    retries: 1
    retry_backoff: {initial: 1s}
  - name: timed
    timers: {max_pending: 10}
    command: echo "$BELFRY_TIMER_KEY"
  - name: later
    command: date +%s
  - name: flaky
    params: {n: {required: true}}
    command: echo "failure number $BELFRY_PARAM_N" >&2; exit 1
    notify: {when: failing, in_a_row: 2, to: hook}
  - name: failing
    command: echo the tape is missing >&2; exit 1
    notify: [{when: [failed], to: hook}]
  - name: deploy
    timers: {}
    params: {commit: {required: true}}
    command: echo "$BELFRY_PARAM_COMMIT"
  - name: fragile
    command: exit 1
    pause_after_failures: 1
    notify: {when: failed, to: hook}
  - name: chatty
    command: echo "a warning in $BELFRY_JOB"
    notify: {when: output, to: hook}
  - name: verbose
    command: yes 123456789 | head -n 150000; echo "pass$((6*7))word"; yes 123456789 | head -n 50000; echo "pass$((6*7))word"
    output_limit: 4Mi
  - name: closed
    schedule: "0 3 1 7 *"
    timezone: Europe/Berlin
    command: "true"
    blackouts: [{name: move, from: 2026-01-01 00:00, to: 2090-07-01 03:00}]
