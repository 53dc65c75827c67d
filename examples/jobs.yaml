# yaml-language-server: $schema=../docs/schema/job-file.json
# Jobs for trying Belfry:
#
#   belfry up --jobs examples/jobs.yaml
#
# They run on any Linux or macOS machine without root, and only leave a few files in
# /tmp. Together, they use every field that a job can have.

# The clusters, which are groups of workers. If you leave this key out, you get the same
# two. A job without a cluster runs in the first one.
clusters: [cluster-a, cluster-b]

# Defaults for all jobs in this file. They can contain any field except name, schedule,
# command, http, kafka and kubernetes. A job can override single parts of env, labels,
# runs_on, params, retry_backoff and catch_up.
defaults:
  timezone: UTC # the time zone of schedules
  timeout: 5m # time limit of an attempt; durations look like 90s, 1h30m, 7d
  env:
    GREETING: Hello
  labels:
    from: examples
  # Disables a warning of belfry validate, with a reason.
  lint_ignore:
    BF008: they are short, and the timeout only matters if one hangs

# Named sets of days for only_on and except_on. They consist of dates, ranges including
# both ends, rules as in RFC 5545, and files (ical: holidays.ics, relative to this
# file).
calendars:
  working-days:
    - rrule: FREQ=WEEKLY;BYDAY=MO,TU,WE,TH,FR
  holidays:
    - rrule: FREQ=YEARLY;BYEASTER=-2,1 # Good Friday and Easter Monday
    - rrule: FREQ=YEARLY;BYMONTH=5;BYMONTHDAY=1
    - 2026-12-24..2027-01-01

# Periods in which no job is due, in these clusters or, without the key, in all. The
# ledger shows the period for each due time that is skipped.
blackouts:
  - name: maintenance
    clusters: [cluster-b]
    weekly: sun 03:00..03:15
    timezone: Europe/Berlin

# Locks keep jobs apart. The number says how many runs may hold one at a time.
locks: {database: 1}

jobs:
  # A job needs a name and a command. It also needs a schedule, unless it only runs on
  # request. If the command is a single string, /bin/sh -c runs it.
  - name: hello
    schedule: "* * * * *" # minute hour day-of-month month day-of-week
    command: echo "$GREETING from $BELFRY_JOB, due $BELFRY_DUE, attempt $BELFRY_ATTEMPT"

  # The option seconds adds a first field for the second.
  - name: tick
    description: Fires every five seconds.
    schedule: "*/5 * * * * *"
    seconds: true
    command: date +%T

  # A list is a command without a shell. This job runs in the other cluster.
  - name: disk/free
    description: How full the disks are.
    schedule: "*/20 * * * * *"
    seconds: true
    cluster: cluster-b
    command: [df, -k, /]

  # Standard input and a working directory.
  - name: words
    description: Counts the words of its input.
    schedule: "@every 30s"
    command: wc -w
    working_dir: /tmp # ~ is the user's home; the default is the worker's directory
    stdin: |
      Every due time is run exactly once,
      or the ledger says why not.

  # A script. Its run fails if any step fails, also in a pipe.
  - name: script
    shell: bash # the default is /bin/sh
    command: |
      words=(every step counts)
      printf '%s\n' "${words[@]}" | sort
    last_exit_code_only: false # true would ignore all steps but the last
    stop_signal: SIGINT # after a timeout or a cancellation
    stop_grace: 30s # then the command is killed

  # Background processes are stopped after the command that started them, unless linger
  # is set.
  - name: background
    schedule: "@hourly"
    command: sleep 90 >/dev/null 2>&1 & echo "sleeping as process $!"
    linger: true

  # This job always fails (belfry run always-fails). After the first attempt and two
  # retries, its run becomes a dead letter (belfry dead list).
  - name: always-fails
    command: echo "attempt $BELFRY_ATTEMPT of a lost cause" >&2; exit 3
    retries: 2 # attempts after the first
    exit_codes: {succeed: [24], no_retry: [64]} # 24 is no failure, and 64 is not retried
    retry_backoff:
      initial: 2s # wait before the first retry
      factor: 2 # the wait grows by this factor with each retry
      max: 30s # maximum wait
      jitter: 0.1 # random change of the wait, ± 10 %

  # This job fails at its first attempt and succeeds at the second.
  - name: flaky
    schedule: "*/15 * * * * *"
    seconds: true
    cluster: cluster-b
    command: |
      [ "$BELFRY_ATTEMPT" -gt 1 ] || { echo "not this time" >&2; exit 1; }
      echo "succeeded at attempt $BELFRY_ATTEMPT"
    retries: 3
    retry_backoff: {initial: 1s, factor: 1, max: 1s, jitter: 0.5}

  # A run of this job takes longer than the time to its next due time. With skip, a due
  # time is skipped while the last run is unfinished. With allow, the default, it starts
  # anyway. With queue, it starts afterwards. With replace, it stops the last run.
  - name: long
    schedule: "0,2 * * * * *"
    seconds: true
    command: [sleep, "3"]
    overlap: skip

  # A new run replaces an unfinished one.
  - name: refresh
    schedule: "10,12 * * * * *"
    seconds: true
    cluster: cluster-b
    command: echo refreshing; sleep 3; echo refreshed
    overlap: replace

  # At most two runs at a time, on all workers together. Further ones wait for their turn.
  - name: thumbnails
    schedule: "20-22 * * * * *"
    seconds: true
    command: sleep 3
    max_parallel: 2

  # These are the due times that passed while no scheduler was running. Belfry can run
  # none of them, only the last (the default), or all within the window.
  - name: invoices
    description: Catches up on up to 100 minutes for which Belfry was down.
    schedule: "* * * * *"
    command: echo "invoices up to $BELFRY_DUE"
    overlap: queue
    max_unfinished: 100 # limits the number of waiting due times
    catch_up:
      policy: all
      window: 1d
    lint_ignore: {BF011: a backfill runs those that do not fit}

  # Each run starts at a random moment within ten seconds of its due time. If it cannot
  # start within half a minute, it is skipped.
  - name: poll
    schedule: "*/30 * * * * *"
    seconds: true
    command: echo "polling"
    jitter: 10s
    start_deadline: 30s
    catch_up: {policy: none}

  # This decides what happens if a worker is lost during a run. With retry, the run may
  # run twice. With fail, it may remain half done. By default, jobs with retries retry,
  # and others fail.
  - name: payments
    schedule: "* * * * *"
    command: echo "paid once, guarded by fence $BELFRY_FENCE"
    on_lost: fail
    on_announced: retry # if the worker was lost immediately before the start, the command has hardly run
    on_worker_exit: keep # an upgrade of the worker does not interrupt it
    labels:
      team: billing

  # Runs at 8:45 in Berlin on working days, in summer and winter.
  - name: reports/morning
    schedule: "45 8 * * mon-fri"
    timezone: Europe/Berlin
    cluster: cluster-b
    command: echo "Guten Morgen"; uname -s
    except_on: holidays

  # Tells people when the job fails, hangs and recovers, when it has not succeeded for more
  # than a day, and when it will not be done by six. chat and pager are targets in the
  # settings of the servers (see docs/jobs/notices.md). The job is paused until you have set
  # them up, because a notice without a target becomes a dead letter.
  - name: reports/nightly
    schedule: "0 3 * * *"
    timezone: Europe/Berlin
    command: echo "the day before in figures"
    expect_success_within: 26h
    expected_duration: 20m # longer than that, a run may be stuck
    done_by: "06:00"
    pause_after_failures: 5 # until somebody resumes it
    notify:
      - when: [failing, stalled, recovered, missed]
        to: chat
      - when: [late, long, skipped]
        to: chat
        every: 1h # at most one notice of each kind per hour
        late_after: 10m
        in_a_row: 5
      - when: [no_success, not_done]
        to: [chat, pager]
      - when: output # whatever a run prints, as with cron's MAILTO
        to: chat
    paused: true

  # Runs on working days, except on holidays and while the books are closed.
  - name: reports/ledger
    schedule: "*/10 8-17 * * *"
    timezone: Europe/Berlin
    command: echo "booked up to $BELFRY_DUE"
    only_on: [working-days]
    except_on: [holidays]
    blackouts:
      - name: year-end
        from: 2026-12-31 12:00 # in the job's time zone
        to: 2027-01-04T08:00:00+01:00

  # This job has no schedule, so it only runs on request (belfry run cleanup).
  - name: cleanup
    command: rm -f /tmp/belfry-example.*

  # Limits for a run. A run that exceeds its memory is killed, and one that has too many
  # processes cannot start more. cpu is its share when processors are busy.
  - name: modest
    schedule: "@hourly"
    command: seq 100000 | sort -n | tail -n 1
    resources:
      cpu: 0.5
      memory: 256Mi
      pids: 20
      disk: 100Mi # the largest file it may write

  # The job contains only the name of a secret; its value is on the workers. The job is
  # paused, because the worker of `up` has no secrets by default.
  - name: with-secret
    command: 'curl -fsS -H "Authorization: Bearer $TOKEN" https://api.example.com/users | wc -l'
    env:
      TOKEN: {secret: api/token}
    paused: true

  # Each run gets its own virtual machine, for commands that you do not trust. The job
  # is paused, because only some workers can start virtual machines.
  - name: untrusted
    schedule: "@hourly"
    command: id
    isolation: microvm # the default, exec, runs a process on the worker's host
    image: docker.io/library/busybox:1.37
    paused: true

  # Whoever requests a run may set parameters (belfry run export --param region=us).
  # The command gets them as variables.
  - name: export
    command: echo "$BELFRY_PARAM_ROWS rows of $BELFRY_PARAM_REGION for $BELFRY_PARAM_TICKET"
    params:
      region: {type: choice, options: [eu, us], default: eu}
      rows: {type: integer, default: 100, help: How many rows to export.}
      ticket: {required: true, default: OPS-1, pattern: "[A-Z]+-[0-9]+"}

  # A job without a schedule has the due times of its first need. It starts when that
  # job has succeeded, and gets its outputs as variables (belfry graph shows the needs).
  - name: etl/extract
    schedule: "@hourly"
    command: echo rows=123 >> "$BELFRY_OUTPUT"
    outputs: [rows]
  - name: etl/load
    needs: [etl/extract]
    command: echo "loading $BELFRY_NEEDS_ETL_EXTRACT_ROWS rows"

  # The report waits for all loads since the last report. The cleanup runs after a failure.
  - name: etl/report
    schedule: "0 6 * * *"
    needs: [{job: etl/load, match: all}]
    needs_timeout: 6h
    command: echo reporting
  - name: etl/cleanup
    needs: [{job: etl/load, on: failure}]
    command: echo cleaning up

  # The next four jobs do something in place of a command. They are paused, because they
  # need a service, a topic, a container engine and a Kubernetes cluster.
  - name: billing/close
    schedule: "0 3 * * *"
    http:
      method: POST
      url: https://billing.example.com/close
      headers:
        Content-Type: application/json
        Authorization: {secret: billing/token}
      body: '{"all": true}'
      sign: {secret: billing/hook} # as a Standard Webhook
      require_body: '"closed": *\d+' # a 200 without this fails
      forbid_body: (?i)error # and so does one with this
    paused: true

  # Each due time gives exactly one message.
  - name: billing/tick
    schedule: "* * * * *"
    kafka: {topic: billing.ticks, key: eu, value: close, headers: {source: cron}}
    paused: true

  # Without a command, the container runs its image's entry point. The worker's policy
  # defines the names of volumes and networks.
  - name: photos/resize
    schedule: "@hourly"
    isolation: container
    image: registry.example.com/resize:1.4
    volumes: [photos]
    network: backend
    runs_on: {disk: ssd} # only on workers with --label disk=ssd
    paused: true

  # Each run copies the template of a suspended CronJob.
  - name: db/vacuum
    schedule: "@daily"
    kubernetes: {namespace: db, from: cronjob/vacuum, pending_timeout: 10m}
    paused: true

  # A day waits until the day before has succeeded.
  - name: balance
    schedule: "@daily"
    depends_on_past: true
    catch_up: {policy: all}
    command: echo "balance of $BELFRY_DUE"

  # One run on every worker, two hosts at a time. Without hosts, all workers that match take part.
  - name: rotate-logs
    schedule: "@daily"
    command: echo "rotating on $BELFRY_WORKER"
    each: worker
    hosts: [web1, web2, web3]
    max_parallel: 2
    stop_on_failure: true
    timeout: 10m
    paused: true

  # This job never runs together with another one that takes the same lock.
  - name: db/dump
    schedule: "@daily"
    command: echo "dumping with the fence $BELFRY_LOCK_FENCE"
    lock: database

  # Each timer runs this job once: belfry timer set expire order-17 --in 10s
  - name: expire
    timers: {max_pending: 1000000, rate: 50/s}  # a backlog drains at this rate
    command: echo "$BELFRY_TIMER_KEY has expired"

  # A timer calls POST /orders/17/expire, with a client certificate and a token.
  - name: orders/expire
    timers: {}
    http:
      url: https://shop.internal/orders/{timer_key}/expire
      placeholders: true
      client_cert: {secret: shop/cert}
      client_key: {secret: shop/key}
      oauth:
        token_url: https://login.internal/token
        client_id: belfry
        client_secret: {secret: shop/client}
        scopes: [orders]
        audience: shop
    paused: true

  # Placeholders also work in a message.
  - name: orders/close-day
    schedule: "@daily"
    kafka: {topic: orders, placeholders: true, value: {close: "{due_date}"}}
    paused: true

  # A list is one schedule. The worker reads the file of variables at each start.
  - name: orders/export
    schedule: ["30 7 * * 1-5", "0 10 * * 6,0"]
    command: /srv/shop/export
    env_file: /srv/shop/.env
    output_limit: 16Mi # keeps more than the first MiB of its output
    paused: true

  # Long or compute-heavy runs take slots of their own (--heavy-slots), so that the
  # other jobs never wait for them.
  - name: rebuild-index
    schedule: "@daily"
    command: sleep 3
    class: heavy

  # This job is paused until you resume it (belfry resume as-nobody). Running as another
  # user requires a worker that runs as root.
  - name: as-nobody
    schedule: "@hourly"
    command: id
    user: nobody
    paused: true
