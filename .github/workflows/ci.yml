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
  COMMIT: ${{ github.sha }} # not the branch, which may have moved on before a re-run
  TOKEN: ${{ github.token }}

jobs:
  check:
    name: ${{ matrix.what }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    strategy:
      fail-fast: false
      matrix:
        what: [lint, test, test-long, race-short, tidy-check, typecheck-darwin, test-web-short, test-acceptance, test-kafka-latest]
    steps:
      - name: check out, with the history from which test/e2e/compat builds the releases
        run: |
          git init -q .
          git -c "http.extraheader=AUTHORIZATION: basic $(printf 'x-access-token:%s' "$TOKEN" | base64 -w0)" fetch -q "$REPOSITORY" "$COMMIT"
          git checkout -q FETCH_HEAD
      - name: ${{ matrix.what }}
        run: make "$WHAT"
        env: {WHAT: "${{ matrix.what }}"}
