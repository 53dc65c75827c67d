package app

import (
	"context"
	"os"
	"sync/atomic"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/text/textfile"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// reportWait is how long a server waits for Kafka to take its report.
const reportWait = 2 * time.Second

// watchEnds calls find regularly until ctx ends, and returns a function that has the ends to report. A heartbeat must not wait for a disk.
func watchEnds(ctx context.Context, find func() []expiry.End) func() []expiry.End {
	var near atomic.Pointer[[]expiry.End]
	check := func() { near.Store(new(expiry.ToReport(find(), time.Now()))) }
	check()
	go func() {
		for clock.Tick(ctx, expiry.CheckEvery) {
			check()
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
	if regularFiles([]string{file}) == nil {
		return ""
	}
	text, _ := textfile.Load(os.Open, file)
	return string(text)
}

// reportEnds keeps the expiry.Report of a server current, because a server has no heartbeat.
func (n *process) reportEnds(ctx context.Context, find func() []expiry.End) {
	n.roles.start(ctx, "report of expiring settings", func(ctx context.Context) error {
		stored := false
		for again := true; again; again = clock.Tick(ctx, expiry.CheckEvery) {
			near := expiry.ToReport(find(), time.Now())
			if len(near) == 0 && !stored {
				continue
			}
			stored = len(near) > 0
			err := n.writeReport(ctx, near)
			if err != nil && ctx.Err() == nil {
				n.Log.Warn("cannot write to Kafka which certificates expire soon, so belfry status may be out of date", "error", err)
			}
		}
		if stored {
			_ = n.writeReport(context.WithoutCancel(ctx), nil) // otherwise it lapses
		}
		return nil
	})
}

// writeReport removes the report if nothing is near its end.
func (n *process) writeReport(ctx context.Context, near []expiry.End) (err error) {
	record := &kgo.Record{Topic: n.Names.Access(), Key: []byte(expiry.ReportKeyPrefix + n.Name)}
	if len(near) > 0 {
		if record.Value, err = topic.Marshal(expiry.Report{Server: n.Name, At: time.Now().UTC(), Ends: near}); err != nil {
			return err
		}
	}
	ctx, cancel := context.WithTimeout(ctx, reportWait)
	defer cancel()
	_, err = n.admin.Produce(ctx, n.writer, []*kgo.Record{record}, nil)
	return err
}
