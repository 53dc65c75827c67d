// Package hosts follows docs/operating/hosts.md with three hosts in network namespaces, once with `belfry up`
// and once with a real Kafka. `make suite NAME=hosts` runs it, as root. `make suite NAME=beside-cron` compares
// a host with one that has kept Debian's cron.
package hosts
