# Opens one pull request per week for each kind of dependency. tools/outdated checks the versions that have no manifest.
version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /client, /test/bench/dedupe, /test/bench/river, /test/bench/schedule, /test/harness/otlp/receiver]
    schedule: {interval: weekly}
    groups: {go: {patterns: ["*"]}}
    # The embedded broker sets kfake's unexported fields. docs/internals/changes.md says how to update it.
    ignore: [{dependency-name: github.com/twmb/franz-go/pkg/kfake}]
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
  - package-ecosystem: docker
    directory: /deploy/docker
    schedule: {interval: weekly}
  - package-ecosystem: docker-compose
    directory: /deploy/compose
    schedule: {interval: weekly}
  - package-ecosystem: npm
    directory: /tools/web-assets
    schedule: {interval: weekly}
    groups: {web: {patterns: ["*"]}}
  - package-ecosystem: maven
    directories: [/deploy/jmx, /examples/pipeline, /test/harness/kafka]
    schedule: {interval: weekly}
  - package-ecosystem: pip
    directories: [/examples/pipeline, /examples/worker-python, /test/e2e/acceptance/testdata]
    schedule: {interval: weekly}
  - package-ecosystem: terraform
    directories: [/deploy/terraform/envs/dev, /deploy/terraform/envs/prod]
    schedule: {interval: weekly}
