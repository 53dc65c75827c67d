// Command belfry is a distributed cron on Apache Kafka.
package main

import (
	"os"
	_ "time/tzdata" // zones for TZ on hosts without any; jobs use internal/core/time/tzdata

	"github.com/belfry-cron/belfry/internal/cli"
	"github.com/belfry-cron/belfry/internal/worker/executor/drivers"
	"github.com/belfry-cron/belfry/internal/worker/tracing"
)

func main() {
	linked := &cli.Linked{Drivers: drivers.All(), OpenTracer: tracing.Open}
	os.Exit(cli.Main(os.Args[1:], os.Stdout, os.Stderr, linked))
}
