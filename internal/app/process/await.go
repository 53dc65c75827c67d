package process

import (
	"context"
	"log/slog"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
)

// loginInterval is how often a process that waits for Kafka looks for the secret of an embedded broker.
const loginInterval = 200 * time.Millisecond

// AwaitKafka waits for up to limit until a broker answers, and returns its address.
//
// If findLogin is not nil, it keeps looking for the login meanwhile, and stores it in o.SASL. A script may start a
// command just before belfry up, whose secret cannot be found until its broker listens. If a new login appears within
// the limit, the wait starts again with it.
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

// awaitWithLogin waits for a broker with the login in o. It stops early, with interrupted set, if findLogin returns
// another one, so that the caller can try that instead.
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

// awaitBroker waits at the start until a broker answers, and stores in p.Kafka the login that has worked. The join file of a host
// of belfry up lists several addresses of one broker, of which only the one that has answered is kept.
func (p *Process) awaitBroker(ctx context.Context) error {
	o := &p.Options
	if o.Join == nil {
		_, err := AwaitKafka(ctx, &p.Kafka, o.FindLogin, o.Wait, p.Log)
		return err
	}
	quiet := p.Kafka
	quiet.Log = nil // its advice is about flags
	seed, err := kafka.AwaitSeed(ctx, quiet, o.Wait, p.Log)
	if err == nil && o.Join.Trusts != "" { // the others lead to the same broker, or nowhere
		p.Kafka.Brokers = []string{seed}
	}
	return err
}
