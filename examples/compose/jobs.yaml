# The jobs of `docker compose up`. Belfry applies your changes to this folder within seconds.
defaults:
  timeout: 8s
  catch_up: {policy: none}
  retry_backoff: {initial: 2s}

jobs:
  # The two workers of cluster-a share these runs.
  - name: hello
    schedule: "@every 10s"
    command: echo "hello from $(hostname)"

  - name: report
    cluster: cluster-b
    schedule: "@every 30s"
    command: echo "report written by $(hostname)"

  # retry-a makes the second and third attempts. The run then becomes a dead letter.
  - name: always-fails
    schedule: "* * * * *"
    command: echo "this job always fails" >&2; exit 1
    retries: 2

  # Half of the attempts fail, and retry-b tries again.
  - name: sometimes-fails
    cluster: cluster-b
    schedule: "@every 20s"
    command: exit "$(shuf -i 0-1 -n 1)"
    retries: 3
