package kafka

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// awaitLogInterval is how often Await logs that it is still waiting.
const awaitLogInterval = 5 * time.Second

// Await returns as soon as a broker answers. It logs what it waits for. It
// fails after limit, or at once if waiting cannot help: if the authentication
// is refused, a certificate is not trusted, or the options are invalid.
func Await(ctx context.Context, o Options, limit time.Duration, log *slog.Logger) error {
	_, err := AwaitSeed(ctx, o, limit, log)
	return err
}

// AwaitSeed is like Await, and returns the address in o.Brokers that answered first. A client asks
// its seeds in turn and soon gives a request up, so a command that asks only once must have no dead seed.
func AwaitSeed(ctx context.Context, o Options, limit time.Duration, log *slog.Logger) (string, error) {
	cl, err := o.Client(kgo.RequestRetries(0))
	if err != nil {
		return "", err
	}
	defer cl.Close()
	brokers := strings.Join(o.Brokers, ", ")
	bounded, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	begin, reported := time.Now(), time.Time{}
	var last error
	for {
		seed, err := pingSeeds(bounded, cl)
		if bounded.Err() == nil || last == nil {
			last = err // an error caused by the limit says less than the previous one
		}
		switch {
		case err == nil:
			if !reported.IsZero() {
				log.Info("connected to Kafka", "brokers", brokers, "waited", time.Since(begin).Round(time.Millisecond))
			}
			return o.Brokers[seed], nil
		case ctx.Err() != nil:
			return "", fmt.Errorf("waiting for Kafka at %s: %w", brokers, ctx.Err())
		case refused(err), o.TLS.Pin != "" && CertificateRefused(err):
			return "", fmt.Errorf("connecting to Kafka at %s: %w", brokers, o.SASL.explain(err))
		}
		if time.Since(reported) >= awaitLogInterval {
			reported = time.Now()
			log.Warn("waiting for Kafka", "brokers", brokers, "limit", limit, "error", err)
		}
		select {
		case <-bounded.Done():
			if ctx.Err() != nil {
				return "", fmt.Errorf("waiting for Kafka at %s: %w", brokers, ctx.Err())
			}
			if errors.As(last, new(*CredentialError)) {
				return "", fmt.Errorf("connecting to Kafka at %s: %w", brokers, last)
			}
			return "", fmt.Errorf("no Kafka broker answered at %s within %s (is the address right, and Kafka running?): %w",
				brokers, limit, last)
		case <-time.After(RetryBackoff):
		}
	}
}

// pingSeeds asks all seeds at once, so that one that hangs does not hide the others. It returns the
// index of the first that answers, or else the error of a refusal if there is one.
func pingSeeds(ctx context.Context, cl *kgo.Client) (seed int, err error) {
	type answer struct {
		seed int
		err  error
	}
	seeds := cl.SeedBrokers()
	answers := make(chan answer, len(seeds))
	for i, broker := range seeds {
		go func() {
			req := kmsg.NewPtrMetadataRequest()
			req.Topics = []kmsg.MetadataRequestTopic{} // nil would mean all
			_, err := broker.Request(ctx, req)
			answers <- answer{i, err}
		}()
	}
	for range seeds {
		a := <-answers
		if a.err == nil {
			return a.seed, nil
		}
		if !refused(err) && !CertificateRefused(err) {
			err = a.err
		}
	}
	return 0, err
}

// refused reports whether a connection has failed in a way that waiting does not change.
func refused(err error) bool {
	return Classify(err) == ClassAuthorization || errors.As(err, new(*tls.CertificateVerificationError))
}

// feature is a feature that Belfry needs, and the request version that shows
// whether a broker has it.
type feature struct {
	name    string
	key     int16
	version int16
}

// features returns the features that Belfry's promises depend on.
func features() []feature {
	return []feature{
		{"records with headers (Kafka 0.11)", kmsg.Produce.Int16(), 3},
		{"idempotent producers", kmsg.InitProducerID.Int16(), 0},
		{"transactions", kmsg.AddPartitionsToTxn.Int16(), 0},
		{"transactions", kmsg.EndTxn.Int16(), 0},
		{"fencing of offset commits by group membership (KIP-447, Kafka 2.5)", kmsg.TxnOffsetCommit.Int16(), 3},
		{"stable offset fetches (KIP-447, Kafka 2.5)", kmsg.OffsetFetch.Int16(), 7},
	}
}

// ErrTooOld means that a broker lacks a feature that Belfry needs.
var ErrTooOld = errors.New("this Kafka is too old for Belfry, which needs 2.5 or later")

// CheckFeatures asks every broker for its features. If some are missing, the
// error names the brokers and the features.
func CheckFeatures(ctx context.Context, cl *kgo.Client) error {
	brokers, err := kadm.NewClient(cl).ApiVersions(ctx)
	if err != nil {
		return fmt.Errorf("asking the brokers what they support: %w", err)
	}
	var refused []error
	var asked int
	for _, broker := range brokers.Sorted() {
		if broker.Err != nil {
			continue // it is down and will be checked when it leads a partition
		}
		asked++
		if missing := missingFeatures(broker); len(missing) > 0 {
			refused = append(refused, fmt.Errorf("broker %d (%s) lacks %s",
				broker.NodeID, broker.VersionGuess(), strings.Join(missing, " and ")))
		}
	}
	if asked == 0 {
		return errors.New("asking the brokers what they support: none answered")
	}
	if len(refused) > 0 {
		return fmt.Errorf("%w: %w", ErrTooOld, errors.Join(refused...))
	}
	return nil
}

func missingFeatures(broker kadm.BrokerApiVersions) []string {
	var missing []string
	for _, f := range features() {
		highest, ok := broker.KeyMaxVersion(f.key)
		if ok && highest >= f.version {
			continue
		}
		if len(missing) == 0 || missing[len(missing)-1] != f.name {
			missing = append(missing, f.name)
		}
	}
	return missing
}
