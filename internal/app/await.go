package app

import (
	"context"
	"log/slog"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// loginInterval is how often a process that waits for Kafka looks for the secret of an embedded broker.
const loginInterval = 200 * time.Millisecond

// AwaitKafka is like kafka.AwaitSeed, but keeps o.SASL at what findLogin returns, unless that is nil. A script
// may start a command just before "belfry up", whose secret cannot be found until its broker listens.
// A login that appears within the limit gets the whole limit.
func AwaitKafka(ctx context.Context, o *kafka.Options, findLogin func() kafka.SASL, limit time.Duration, log *slog.Logger) (seed string, err error) {
	if findLogin == nil {
		return kafka.AwaitSeed(ctx, *o, limit, log)
	}
	for deadline := time.Now().Add(limit); time.Now().Before(deadline); {
		var interrupted bool
		seed, interrupted, err = awaitWithLogin(ctx, *o, findLogin, limit, log)
		if err == nil || ctx.Err() != nil {
			return seed, err
		}
		// A broker with a new data folder may have refused the secret of a killed one.
		login := findLogin()
		if login == o.SASL && !interrupted {
			return "", err
		}
		o.SASL = login
	}
	return kafka.AwaitSeed(ctx, *o, limit, log)
}

// awaitWithLogin waits for Kafka until findLogin returns another login than that of o.
func awaitWithLogin(ctx context.Context, o kafka.Options, findLogin func() kafka.SASL, limit time.Duration, log *slog.Logger) (seed string, interrupted bool, err error) {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	go func() {
		for clock.Sleep(ctx, loginInterval) {
			if findLogin() != o.SASL {
				cancel()
			}
		}
	}()
	seed, err = kafka.AwaitSeed(ctx, o, limit, log)
	return seed, ctx.Err() != nil, err
}
