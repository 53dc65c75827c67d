# Runs for every push and pull request. The checkout uses git directly and the tools
# come with the runner, so no third-party action can read the token.
name: ci

on:
  push: {branches: [main]}
  pull_request:

permissions: {contents: read}

concurrency:
  group: ci-${{ github.ref }}
  cancel-in-progress: ${{ github.event_name == 'pull_request' }}

defaults:
  run: {shell: bash}

env:
  GOTOOLCHAIN: auto
  REPOSITORY: ${{ github.server_url }}/${{ github.repository }}
  REF: ${{ github.ref }}
  TOKEN: ${{ github.token }}

jobs:
  check:
    name: ${{ matrix.what }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        what: [lint, test, test-long, race-short, tidy-check, fuzz, cross]
    steps:
      - name: check out, with the history from which test/e2e/compat builds the releases
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$REF"
          git checkout -q FETCH_HEAD
      - name: ${{ matrix.what }}
        run: make "$WHAT" INPUTS=5000
        env: {WHAT: "${{ matrix.what }}"}

  kafka:
    name: Kafka ${{ matrix.version }}
    runs-on: ubuntu-24.04
    timeout-minutes: 90
    strategy:
      fail-fast: false
      matrix:
        version: [4.3.1, 3.9.2]
    steps:
      - name: check out, with the history from which test/e2e/compat builds the releases
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$REF"
          git checkout -q FETCH_HEAD
      - run: make test-kafka
        env: {KAFKAS: "${{ matrix.version }}"}
      - run: make test-pingpong
        if: matrix.version == '4.3.1'

  release:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - name: check out
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q --depth 1 "$REPOSITORY" "$REF"
          git checkout -q FETCH_HEAD
      - run: sudo apt-get update -q && sudo apt-get install -qy rpm man-db zsh fish
      - run: GOBIN="$PWD/bin" go install github.com/goreleaser/goreleaser/v2@v2.16.0
      - name: archive, deb, rpm and go install; as root, for the rpm
        run: sudo env "PATH=$PWD/bin:$PATH" "SUDO_UID=$UID" GOTOOLCHAIN=auto make test-release

  ship:
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    steps:
      - name: check out
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q --depth 1 "$REPOSITORY" "$REF"
          git checkout -q FETCH_HEAD
      - name: charts, scripts, units, workflows, Terraform
        run: make test-ship
      - run: make images
      - run: make test-compose
