# Runs the gate and builds the images for each push and each release. A pull request gets the gate and the
# suites that it concerns. Every night, all suites and govulncheck run. .ci/suites lists the suites.
# The checkout uses git directly, and the only actions are GitHub's own.
name: ci

on:
  push: {branches: [main]}
  pull_request:
  schedule: [{cron: "17 2 * * *"}]
  workflow_dispatch:
  workflow_call:

permissions: {contents: read}

concurrency:
  group: ci-${{ github.event_name }}-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run: {shell: bash}

env:
  GOTOOLCHAIN: auto
  REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
  COMMIT: ${{ github.sha }} # not the branch, which may have moved on before a re-run

jobs:
  select:
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    outputs:
      suites: ${{ steps.select.outputs.suites }}
    steps:
      - name: check out
        env: {TOKEN: "${{ github.token }}"}
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - id: select
        env:
          BASE: ${{ github.event.pull_request.base.sha }}
          KUBERNETES_RUNNER: ${{ vars.KUBERNETES_RUNNER }}
        # The Kubernetes node needs cgroup v1, which hosted runners lack. The repository's variable KUBERNETES_RUNNER
        # names a Debian host with a Docker engine. The code of a pull request must not run there.
        run: |
          case $GITHUB_EVENT_NAME in
            push) suites= ;;
            pull_request) suites=$(.ci/select --changed "$BASE"); KUBERNETES_RUNNER= ;;
            *) suites=$(.ci/select) ;;
          esac
          {
            echo '{"suite": "gate", "part": "gate"}'
            for suite in $suites; do
              part=$(.ci/select --column 2 "$suite")
              case $part in
                gate-*) continue ;;
                kubernetes) [ -n "$KUBERNETES_RUNNER" ] || continue ;;
              esac
              jq -n --arg suite "$suite" --arg part "$part" '{suite: $suite, part: $part}'
            done
          } | jq -rs '"suites=" + tojson' >>"$GITHUB_OUTPUT"

  run:
    name: ${{ matrix.suite }}
    needs: select
    strategy:
      fail-fast: false
      matrix:
        include: ${{ fromJSON(needs.select.outputs.suites) }}
    runs-on: ${{ matrix.part == 'kubernetes' && vars.KUBERNETES_RUNNER || 'ubuntu-24.04' }}
    # The virtual machines get their kernel and their root folder from Debian's packages.
    container:
      image: ${{ matrix.part == 'machines' && 'golang:1.26-bookworm' || '' }}
      options: --privileged
    timeout-minutes: 360
    env:
      NAME: ${{ matrix.suite }}
      XDG_CACHE_HOME: /tmp/cache
      GOMODCACHE: /tmp/cache/go-modules
    steps:
      - name: check out, with the history from which test/e2e/compat builds the releases
        env: {TOKEN: "${{ github.token }}"}
        run: |
          git config --global safe.directory "$PWD"
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - uses: actions/cache/restore@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
        with: {path: /tmp/cache, key: "build-${{ github.sha }}", restore-keys: build-}
      - if: matrix.suite == 'release'
        run: GOBIN="$PWD/bin" go install github.com/goreleaser/goreleaser/v2@v2.16.0
      - name: ${{ matrix.suite }}, as root
        run: |
          command=(.ci/run)
          [ "$NAME" = gate ] || command+=("$NAME")
          [ "$UID" = 0 ] || command=(sudo "--preserve-env=CI,GITHUB_ACTIONS,GOTOOLCHAIN,GOMODCACHE,XDG_CACHE_HOME" env "PATH=$PWD/bin:$PATH" "${command[@]}")
          "${command[@]}"
      # One cache serves all suites, because the gate compiles everything.
      - if: matrix.suite == 'gate' && github.event_name == 'push'
        run: sudo chown -R "$UID" /tmp/cache
      - if: matrix.suite == 'gate' && github.event_name == 'push'
        uses: actions/cache/save@5a3ec84eff668545956fd18022155c47e93e2684 # v4.2.3
        with: {path: /tmp/cache, key: "build-${{ github.sha }}"}

  images:
    if: github.event_name == 'push'
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - name: check out
        env: {TOKEN: "${{ github.token }}"}
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q --depth 1 "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - run: make images KAFKA=zookeeper PROFILE="full pipeline"

  govulncheck:
    if: github.event_name == 'schedule' || github.event_name == 'workflow_dispatch'
    runs-on: ubuntu-24.04
    timeout-minutes: 30
    steps:
      - name: check out
        env: {TOKEN: "${{ github.token }}"}
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q --depth 1 "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - uses: actions/setup-go@d35c59abb061a4a6fb18e82ac0862c26744d6ab5 # v5.5.0
        with: {go-version: "1.26", check-latest: true, cache: false}
      - run: go install golang.org/x/vuln/cmd/govulncheck@v1.10.0
      - run: govulncheck ./...
      - run: govulncheck -C client ./...
