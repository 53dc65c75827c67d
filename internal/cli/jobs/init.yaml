# "belfry validate FILE" checks this file, and "belfry up --jobs FILE" runs its jobs.

# To be notified of failed and hung runs, define the target "team" in .belfry/targets.yaml, and remove the # below.
#defaults: {notify: {when: [failing, stalled, recovered], to: team}}

jobs:
  - name: hello
    schedule: "* * * * *" # minute hour day-of-month month day-of-week
    command: echo "Hello from $BELFRY_JOB, due $BELFRY_DUE"

  - name: nightly
    schedule: "0 5 * * *"
    timezone: UTC # or a name such as Europe/Berlin
    command: df -h /
    timeout: 10m # stop an attempt that takes longer
    retries: 2 # try twice more if it fails
    overlap: skip # do not start while the last run is unfinished

  # A job without a schedule runs on request: belfry run greet --follow
  - name: greet
    command: echo "Hello, $NAME"
    env:
      NAME: world
