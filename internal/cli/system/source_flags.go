package system

import (
	"cmp"
	"context"
	"fmt"

	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/settings"
)

// sourceFlags name the topics from which jobs come to those of a command's connection.
type sourceFlags struct {
	FromBrokers []string `placeholder:"HOST:PORT" help:"Brokers of the Kafka that the jobs come from (default: --brokers)."`
	FromPrefix  string   `placeholder:"TEXT" help:"Prefix of the topics on the Kafka that the jobs come from (default: --prefix)."`
	FromConfig  string   `placeholder:"FILE" predictor:"file" help:"Take the whole connection to that Kafka from this settings file, if its TLS or SASL differs."`
}

func (f *sourceFlags) namesKafka() bool {
	return len(f.FromBrokers) > 0 || f.FromPrefix != "" || f.FromConfig != ""
}

// dialBoth connects to the source and to the target.
func (f *sourceFlags) dialBoth(ctx context.Context, s *cmdutil.Session, target *cmdutil.Connection) (from, to *cmdutil.Connected, err error) {
	source := *target
	if f.FromConfig != "" {
		if source.Connection, err = settings.ConnectionFrom(f.FromConfig, s.Log); err != nil {
			return nil, nil, cmdutil.UsageError(fmt.Errorf("--from-config: %w", err))
		}
	}
	if source.Prefix = cmp.Or(f.FromPrefix, source.Prefix); len(f.FromBrokers) > 0 {
		source.Brokers = f.FromBrokers
	}
	if len(source.Brokers) == 0 {
		return nil, nil, cmdutil.UsageError(fmt.Errorf("%s has no brokers; add them, or use --from-brokers", f.FromConfig))
	}
	if from, err = source.Dial(ctx, s); err != nil {
		return nil, nil, err
	}
	if to, err = target.Dial(ctx, s); err != nil {
		from.Close()
		return nil, nil, err
	}
	from.Kafka.Brokers, to.Kafka.Brokers = source.Brokers, target.Brokers // one of them may die meanwhile
	return from, to, nil
}
