# A tag such as v1.2.3 runs the gate, and checks that the time zone data is the newest. It then publishes images for amd64 and arm64
# with SBOM and provenance on GHCR, archives and packages with the release, and charts as OCI artifacts.
name: release

on:
  push: {tags: ["v*.*.*"]}

permissions: {contents: read}

concurrency: {group: "release-${{ github.ref }}"}

defaults:
  run: {shell: bash}

env:
  TAG: ${{ github.ref_name }}
  OWNER: ${{ github.repository_owner }} # may have capital letters, which the name of an image must not
  ACTOR: ${{ github.actor }}
  TOKEN: ${{ github.token }}

jobs:
  test:
    uses: ./.github/workflows/ci.yml

  zones:
    needs: test
    runs-on: ubuntu-24.04
    timeout-minutes: 10
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: {go-version: "1.27", check-latest: true, cache: false}
      - run: go run ./tools/zones -check

  images:
    needs: zones
    name: image ${{ matrix.target }}
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: {contents: read, packages: write}
    strategy:
      matrix:
        target: [scheduler, server, worker, up, worker-spark, pipeline-web, pingpong, kafka]
    env: {TARGET: "${{ matrix.target }}"}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false}
      - name: build and push
        run: |
          # The charts of a checkout use the tag dev. It follows the highest release, and not a release candidate or a fix of an old version.
          tags=(--tag "ghcr.io/${OWNER,,}/$TARGET:${TAG#v}")
          highest=$(git tag --list --sort=version:refname | grep -E '^v[0-9]+\.[0-9]+\.[0-9]+$' | tail -n 1 || true)
          [ "$TAG" != "$highest" ] || tags+=(--tag "ghcr.io/${OWNER,,}/$TARGET:dev")
          # The programs are cross-compiled. Only the RUN lines of the other
          # architecture are emulated.
          sudo apt-get update -q && sudo apt-get install -qy qemu-user-static
          docker buildx create --use
          docker login ghcr.io --username "$ACTOR" --password-stdin <<<"$TOKEN"
          docker buildx build --push --platform linux/amd64,linux/arm64 --sbom=true --provenance=mode=max \
            --file deploy/docker/Dockerfile --target "$TARGET" "${tags[@]}" \
            --build-arg "REVISION=$(git rev-parse HEAD)" --build-arg "VERSION=${TAG#v}" .

  archives:
    needs: zones
    runs-on: ubuntu-24.04
    timeout-minutes: 60
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {fetch-depth: 0, persist-credentials: false}
      - uses: actions/setup-go@d8cbb8045d7f43706b9177cceb36c1f91a6644d5 # v7.1.0
        with: {go-version: "1.27", check-latest: true, cache: false}
      - run: GOTOOLCHAIN=auto go run github.com/goreleaser/goreleaser/v2@v2.20.7 release --clean
        env: {GITHUB_TOKEN: "${{ github.token }}"}

  # Go finds the versions of a nested module by tags that begin with its folder. GitHub refuses the workflow's token a tag
  # on a commit whose workflows differ from those of every branch, so push both tags together:
  #   git push origin v1.2.3 'v1.2.3^{commit}:refs/tags/client/v1.2.3'
  # This job then has nothing to do.
  client:
    runs-on: ubuntu-24.04
    needs: archives
    timeout-minutes: 5
    permissions: {contents: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
      - name: tag the Go package
        run: |
          git push origin "HEAD:refs/tags/client/$TAG" || {
            echo "::error::The Go package has no tag yet. Run: git push origin '$TAG^{commit}:refs/tags/client/$TAG'"
            exit 1
          }

  charts:
    runs-on: ubuntu-24.04
    needs: images
    timeout-minutes: 15
    permissions: {contents: read, packages: write}
    steps:
      - uses: actions/checkout@3d3c42e5aac5ba805825da76410c181273ba90b1 # v7.0.1
        with: {persist-credentials: false}
      - name: package and push
        run: |
          helm registry login ghcr.io --username "$ACTOR" --password-stdin <<<"$TOKEN"
          for chart in deploy/helm/belfry deploy/helm/kafka examples/pingpong/chart examples/pipeline/chart; do
            sed -i "s|registry: ghcr.io/belfry-cron$|registry: ghcr.io/${OWNER,,}|" "$chart/values.yaml"
            helm package "$chart" --version "${TAG#v}" --app-version "${TAG#v}" --destination out
          done
          for archive in out/*.tgz; do helm push "$archive" "oci://ghcr.io/${OWNER,,}/charts"; done
