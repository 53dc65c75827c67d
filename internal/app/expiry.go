package app

import (
	"context"
	"os"
	"slices"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// watchEnds calls find regularly until ctx ends, and returns a function that has the ends to report. Neither a heartbeat nor a start may wait for a disk.
func watchEnds(ctx context.Context, find func() []expiry.End) func() []expiry.End {
	var near atomic.Pointer[[]expiry.End]
	near.Store(new([]expiry.End))
	go func() {
		for again := true; again; again = clock.Tick(ctx, expiry.CheckEvery) {
			near.Store(new(expiry.ToReport(find(), time.Now())))
		}
	}()
	return func() []expiry.End { return *near.Load() }
}

// kafkaEnds returns the ends of the files with which the process connects to Kafka.
func (n *process) kafkaEnds() []expiry.End {
	return []expiry.End{
		expiry.OfChain(expiry.KafkaCertificate, "", host.Certificates(textOf(n.Kafka.TLS.CertFile))),
		endOfCA(expiry.KafkaCA, "--tls-ca", n.Kafka.TLS.CAFile),
		endOfCA(expiry.KafkaCA, "--oauth-ca", n.Kafka.SASL.OAuth.CAFile),
	}
}

// workerEnds returns the ends of a worker's flags.
func (n *process) workerEnds(rules *Rules) []expiry.End {
	ends := append(n.kafkaEnds(), endOfCA(expiry.CallCA, "", n.Settings.CallCA))
	for _, key := range rules.Trusted {
		ends = append(ends, expiry.End{Kind: expiry.TrustedKey, Name: expiry.KeyID(key.Public), At: key.Until})
	}
	return ends
}

func endOfCA(kind expiry.Kind, flag, file string) expiry.End {
	return expiry.OfAuthorities(kind, flag, host.Certificates(textOf(file)))
}

// textOf returns the content of a regular file, or "". The code that needs the file reports its errors.
func textOf(file string) string {
	found := statAll([]string{file})
	if found == nil || slices.ContainsFunc(found, isPipe) {
		return ""
	}
	text, _ := textfile.Load(os.Open, file)
	return string(text)
}

// reportEnds keeps the expiry.Report of a server current, because a server has no heartbeat.
func (n *process) reportEnds(ctx context.Context, find func() []expiry.End) {
	n.roles.start(ctx, "report of expiring settings", func(ctx context.Context) error {
		key, stored := expiry.ReportKeyPrefix+n.Name, false
		for again := true; again; again = clock.Tick(ctx, expiry.CheckEvery) {
			near := expiry.ToReport(find(), time.Now())
			if len(near) == 0 && !stored {
				continue
			}
			stored = len(near) > 0
			var report any
			if stored {
				report = expiry.Report{Server: n.Name, At: time.Now().UTC(), Ends: near}
			}
			err := n.writeReport(ctx, key, report)
			if err != nil && ctx.Err() == nil {
				n.Log.Warn("cannot write to Kafka which certificates expire soon, so belfry status may be out of date", "error", err)
			}
		}
		if stored {
			_ = n.writeReport(context.WithoutCancel(ctx), key, nil) // otherwise it lapses
		}
		return nil
	})
}
