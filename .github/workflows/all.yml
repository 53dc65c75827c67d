# Runs `make test-all` every night, each part on a runner of its own.
name: all

on:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:

permissions: {contents: read}

defaults:
  run: {shell: bash}

env:
  GOTOOLCHAIN: auto
  REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
  COMMIT: ${{ github.sha }} # not the branch, which may have moved on before a re-run
  TOKEN: ${{ github.token }}

jobs:
  part:
    name: ${{ matrix.part }}
    runs-on: ubuntu-24.04
    timeout-minutes: 300
    strategy:
      fail-fast: false
      matrix:
        include:
          - {part: go, packages: prometheus prometheus-alertmanager}
          - {part: kafka, packages: kcat iproute2}
          - {part: faults, packages: iproute2 iptables libfaketime prometheus prometheus-alertmanager}
          - {part: monitoring, packages: prometheus prometheus-alertmanager prometheus-node-exporter prometheus-blackbox-exporter}
          - {part: programs, packages: cron libfaketime tzdata exim4-daemon-light postgresql rpm man-db zsh fish}
          - {part: containers, packages: busybox-static}
    env:
      PART: ${{ matrix.part }}
      PACKAGES: ${{ matrix.packages }}
    steps:
      - name: check out, with the history from which test/e2e/compat builds the releases
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - if: matrix.packages
        run: sudo apt-get update -q && xargs sudo apt-get install -qy --no-install-recommends <<<"$PACKAGES"
      - if: matrix.part == 'programs'
        run: |
          GOBIN="$PWD/bin" go install github.com/goreleaser/goreleaser/v2@v2.16.0
          python3 -m venv venv
          venv/bin/pip install -r examples/pipeline/requirements.txt openapi-python-client==0.29.1 schemathesis==4.32.5 ruff
      - run: sudo env "PATH=$PWD/bin:$PATH" "SUDO_UID=$UID" GOTOOLCHAIN=auto make test-all "PARTS=$PART"

  # The virtual machines get their kernel and their root folder from Debian's packages.
  machines:
    runs-on: ubuntu-24.04
    container: {image: "golang:1.26-bookworm", options: --privileged}
    timeout-minutes: 120
    steps:
      - run: git config --global safe.directory "$PWD"
      - name: check out, with the history from which test/e2e/compat builds the releases
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - run: apt-get update -q && apt-get install -qy --no-install-recommends qemu-system-x86 debootstrap e2fsprogs
      - run: make test-all PARTS=machines

  # The node of these tests needs cgroup v1, which hosted runners lack. The repository's variable
  # KUBERNETES_RUNNER names a Debian host with what `test/e2e/kubernetes/node/node --help` lists.
  kubernetes:
    if: vars.KUBERNETES_RUNNER != ''
    runs-on: ${{ vars.KUBERNETES_RUNNER }}
    timeout-minutes: 180
    steps:
      - name: check out, with the history from which test/e2e/compat builds the releases
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - run: sudo env "PATH=$PATH" "SUDO_UID=$UID" GOTOOLCHAIN=auto make test-all PARTS=kubernetes
