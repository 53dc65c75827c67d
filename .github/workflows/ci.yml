# Runs the gate and builds the images for each push and each release. A pull request gets the gate and the
# suites that it concerns. Once a week, all suites and govulncheck run. .ci/suites lists the suites.
# The only actions are GitHub's own. `make suite NAME=workflows` tests this file.
name: ci

on:
  push: {branches: [main]}
  pull_request:
  schedule: [{cron: "17 2 * * 6"}]
  workflow_dispatch:
  workflow_call:

permissions: {contents: read}

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run: {shell: bash}

jobs:
  select:
    if: github.event_name != 'schedule' || !github.event.repository.fork
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      hosted: ${{ steps.select.outputs.hosted }}
      own: ${{ steps.select.outputs.own }}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false}
      - id: select
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
          KUBERNETES_RUNNER: ${{ vars.KUBERNETES_RUNNER }}
          FIRECRACKER_RUNNER: ${{ vars.FIRECRACKER_RUNNER }}
        # GitHub's runners lack cgroup v1 for the Kubernetes node, and Firecracker. Each of those variables of the repository
        # names a Debian host for that suite. docs/internals/testing.md says how to keep pull requests off such a host.
        run: |
          case $GITHUB_EVENT_NAME in
            push) suites= ;;
            pull_request) suites=$(.ci/select --changed "$BASE"); KUBERNETES_RUNNER=; FIRECRACKER_RUNNER= ;;
            *) suites=$(.ci/select) ;;
          esac
          hosted='{"suite": "gate", "minutes": 90}' own=
          for suite in $suites; do
            part=$(.ci/select --column 2 "$suite")
            row="\"suite\": \"$suite\", \"minutes\": $(.ci/select --column 3 "$suite")"
            case $part/$suite in
              gate-*) continue ;;
              */kubernetes) runner=$KUBERNETES_RUNNER ;;
              */firecracker) runner=$FIRECRACKER_RUNNER ;;
              # The virtual machines get their kernel and their root folder from Debian's packages.
              machines/*) hosted+=", {$row, \"image\": \"golang:1.27-trixie\"}"; continue ;;
              *) hosted+=", {$row}"; continue ;;
            esac
            if [ -z "$runner" ]; then
              echo "::warning::The suite $suite did not run, because it needs a self-hosted runner."
              echo "- NOT RUN: $suite" >>"$GITHUB_STEP_SUMMARY"
              continue
            fi
            own+="${own:+, }{$row, \"runner\": \"$runner\"}"
          done
          printf 'hosted=[%s]\nown=[%s]\n' "$hosted" "$own" >>"$GITHUB_OUTPUT"

  run:
    name: ${{ matrix.suite }}
    needs: select
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.select.outputs.hosted) }}
    runs-on: ubuntu-24.04
    container:
      image: ${{ matrix.image || '' }}
      options: --privileged
    timeout-minutes: ${{ matrix.minutes }}
    env: &suite-env
      NAME: ${{ matrix.suite }}
      XDG_CACHE_HOME: /tmp/cache
      GOMODCACHE: /tmp/cache/go-modules
    steps: &suite-steps
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false} # test/e2e/compat builds the releases from the history
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: {go-version: "1.27", check-latest: true, cache: false}
      - uses: actions/cache/restore@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with: {path: /tmp/cache, key: "build-${{ github.sha }}", restore-keys: build-}
      # setup-go forbids other toolchains, but a tool may ask for a later one.
      - if: matrix.suite == 'release'
        run: GOTOOLCHAIN=auto GOBIN="$PWD/bin" go install github.com/goreleaser/goreleaser/v2@v2.20.7
      - if: matrix.suite == 'workflows'
        run: GOTOOLCHAIN=auto GOBIN="$PWD/bin" go install github.com/nektos/act@v0.2.89
      - name: ${{ matrix.suite }}, as root
        run: |
          git config --global safe.directory "$PWD"
          command=(.ci/run)
          [ "$NAME" = gate ] || command+=("$NAME")
          [ "$UID" = 0 ] || command=(sudo "--preserve-env=CI,GITHUB_ACTIONS,GOTOOLCHAIN,GOMODCACHE,XDG_CACHE_HOME" env "PATH=$PWD/bin:$PATH" "${command[@]}")
          "${command[@]}"
      - name: give root's files to the runner, which saves the cache and cleans the workspace
        if: always()
        run: '[ "$UID" = 0 ] || sudo chown -R "$UID" . /tmp/cache'
      # One cache serves all suites, because the gate compiles everything.
      - if: matrix.suite == 'gate' && github.event_name == 'push'
        uses: actions/cache/save@55cc8345863c7cc4c66a329aec7e433d2d1c52a9 # v6.1.0
        with: {path: /tmp/cache, key: "build-${{ github.sha }}"}

  # Without such a runner, GitHub shows this job as skipped.
  self-hosted:
    needs: select
    if: needs.select.outputs.own != '[]'
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.select.outputs.own) }}
    runs-on: ${{ matrix.runner }}
    timeout-minutes: ${{ matrix.minutes }}
    env: *suite-env
    steps: *suite-steps

  images:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - run: make images KAFKA=zookeeper PROFILE="full pipeline"

  govulncheck:
    needs: select
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: {go-version: "1.27", check-latest: true, cache: false}
      - run: GOTOOLCHAIN=auto go install golang.org/x/vuln/cmd/govulncheck@v1.11.0
      - run: govulncheck ./...
      - run: govulncheck -C client ./...
