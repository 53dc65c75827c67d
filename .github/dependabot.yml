# Opens one pull request per week for each kind of dependency.
version: 2
updates:
  - package-ecosystem: gomod
    directories: [/, /test/bench/river, /test/bench/schedule]
    schedule: {interval: weekly}
    groups: {go: {patterns: ["*"]}}
    # The embedded broker sets kfake's unexported fields. CONTRIBUTING.md says how to update it.
    ignore: [{dependency-name: github.com/twmb/franz-go/pkg/kfake}]
  - package-ecosystem: github-actions
    directory: /
    schedule: {interval: weekly}
  - package-ecosystem: docker
    directory: /deploy/docker
    schedule: {interval: weekly}
  - package-ecosystem: maven
    directory: /test/harness/kafka
    schedule: {interval: weekly}
  - package-ecosystem: pip
    directory: /examples/worker-python
    schedule: {interval: weekly}
  - package-ecosystem: terraform
    directories: [/deploy/terraform/envs/dev, /deploy/terraform/envs/prod]
    schedule: {interval: weekly}
