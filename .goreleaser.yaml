# Archives and packages of a release; goreleaser v2.11 or later. `make suite NAME=release` builds
# and installs those for this machine.
version: 2
project_name: belfry
dist: bin/dist
before:
  hooks: [go run ./tools/manpages bin/man]
builds:
  - main: ./cmd/belfry
    env: [CGO_ENABLED=0]
    targets: [linux_amd64, linux_arm64, darwin_amd64, darwin_arm64]
    flags: [-trimpath]
    ldflags: ["-s -w -X github.com/belfry-cron/belfry/internal/cli/cmdutil.version={{ .Version }}"]
    mod_timestamp: "{{ .CommitTimestamp }}"
archives:
  - formats: [tar.gz]
    name_template: belfry_{{ .Version }}_{{ .Os }}_{{ .Arch }}
    files:
      - LICENSE
      - README.md
      - docs/*.md
      - docs/*/*
      - examples/jobs.yaml
      - deploy/systemd/*
      - {src: deploy/package/completions/*, dst: completions}
      - {src: bin/man/*, dst: man/man1}
      - {src: internal/server/*/static/*.LICENSE, dst: licenses, strip_parent: true}
nfpms:
  - formats: [deb, rpm]
    file_name_template: "{{ .ConventionalFileName }}"
    description: Distributed cron on Apache Kafka
    homepage: https://github.com/belfry-cron/belfry
    maintainer: Belfry
    license: Apache-2.0
    section: admin
    recommends: [ca-certificates]
    scripts:
      postinstall: deploy/package/postinstall
      preremove: deploy/package/preremove
      postremove: deploy/package/postremove
    # The modes are given, because those of a clone depend on its umask.
    contents:
      - {src: deploy/systemd/*, dst: /usr/lib/systemd/system/, file_info: &readable {mode: 0644}}
      - {src: deploy/package/sysusers.conf, dst: /usr/lib/sysusers.d/belfry.conf, file_info: *readable}
      - {src: deploy/package/belfry.yaml, dst: /etc/belfry/belfry.yaml, type: config|noreplace, file_info: *readable}
      - {src: deploy/package/needrestart.conf, dst: /etc/needrestart/conf.d/belfry.conf, type: config|noreplace, file_info: *readable}
      - {dst: /etc/belfry/jobs, type: dir, file_info: {mode: 0755}}
      - {src: bin/man/*, dst: /usr/share/man/man1/, file_info: *readable}
      - {src: deploy/package/completions/belfry.bash, dst: /usr/share/bash-completion/completions/belfry, file_info: *readable}
      - {src: deploy/package/completions/belfry.fish, dst: /usr/share/fish/vendor_completions.d/belfry.fish, file_info: *readable}
      - {src: deploy/package/completions/_belfry, dst: /usr/share/zsh/vendor-completions/_belfry, packager: deb, file_info: *readable}
      - {src: deploy/package/completions/_belfry, dst: /usr/share/zsh/site-functions/_belfry, packager: rpm, file_info: *readable}
      - {src: examples/jobs.yaml, dst: /usr/share/doc/belfry/examples/jobs.yaml, file_info: *readable}
      - {src: docs/schema/job-file.json, dst: /usr/share/doc/belfry/docs/schema/job-file.json, file_info: *readable}
      - {src: LICENSE, dst: /usr/share/doc/belfry/copyright, file_info: *readable}
      - {src: internal/server/*/static/*.LICENSE, dst: /usr/share/doc/belfry/licenses/, file_info: *readable}
checksum: {name_template: checksums.txt}
changelog: {use: git}
release: {draft: true}
