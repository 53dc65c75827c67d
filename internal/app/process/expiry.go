package process

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
)

// WatchEnds calls find in the background at regular times until ctx ends, to learn when certificates and keys expire.
// It returns a function that lists those that expire soon, and never blocks. find runs in the background because it
// reads files, and neither a heartbeat nor a start may wait for a disk.
func WatchEnds(ctx context.Context, find func() []expiry.End) func() []expiry.End {
	var near atomic.Pointer[[]expiry.End]
	near.Store(new([]expiry.End))
	go func() {
		for again := true; again; again = clock.Tick(ctx, expiry.CheckEvery) {
			near.Store(new(expiry.ToReport(find(), time.Now())))
		}
	}()
	return func() []expiry.End { return *near.Load() }
}

// KafkaEnds reads when the certificates expire with which the process connects to Kafka: its own, and those of the CAs
// of the brokers and of OAuth. Belfry warns before that cuts the process off.
func (p *Process) KafkaEnds() []expiry.End {
	return []expiry.End{
		expiry.OfChain(expiry.KafkaCertificate, "", host.Certificates(textOf(p.Kafka.TLS.CertFile))),
		EndOfCA(expiry.KafkaCA, "--tls-ca", p.Kafka.TLS.CAFile),
		EndOfCA(expiry.KafkaCA, "--oauth-ca", p.Kafka.SASL.OAuth.CAFile),
	}
}

// EndOfCA reads when the CA certificates in a file expire. flag names the file in the warning. The result has no time
// if the file is not set or cannot be read.
func EndOfCA(kind expiry.Kind, flag, file string) expiry.End {
	return expiry.OfAuthorities(kind, flag, host.Certificates(textOf(file)))
}

// textOf returns the content of a certificate's file for the check of its expiry, or "" if it cannot be read. It does
// not read a pipe, whose content can only be read once. The code that needs the file reports its errors.
func textOf(file string) string {
	info, err := os.Stat(file)
	if err != nil || !info.Mode().IsRegular() {
		return ""
	}
	text, _ := textfile.Load(os.Open, file)
	return string(text)
}

// ReportEnds starts to tell belfry status which of this process's certificates and credentials expire soon. find
// returns when each of them expires. The report goes to the topic access, because a server has no heartbeat that could
// carry it.
func (p *Process) ReportEnds(ctx context.Context, find func() []expiry.End) {
	p.Group.Start(ctx, "report of expiring settings", func(ctx context.Context) error {
		key, stored := expiry.ReportKeyPrefix+p.Name, false
		for again := true; again; again = clock.Tick(ctx, expiry.CheckEvery) {
			near := expiry.ToReport(find(), time.Now())
			if len(near) == 0 && !stored {
				continue
			}
			stored = len(near) > 0
			var report any
			if stored {
				report = expiry.Report{Server: p.Name, At: time.Now().UTC(), Ends: near}
			}
			err := p.writeReport(ctx, key, report)
			if err != nil && ctx.Err() == nil {
				p.Log.Warn("cannot write to Kafka which certificates expire soon, so belfry status may be out of date", "error", err)
			}
		}
		if stored {
			_ = p.writeReport(context.WithoutCancel(ctx), key, nil) // otherwise it lapses
		}
		return nil
	})
}
