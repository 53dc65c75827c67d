package cli_test

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rogpeppe/go-internal/testscript"
	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/plain"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
)

// follow lets a shell run the commands that the last one has printed and that begin with some words. Such
// a command ends with its line, a quote, a bracket or a semicolon. Pairs of further arguments fill its placeholders.
//
//	follow WORDS [PLACEHOLDER VALUE]...
func follow(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args)%2 != 1 {
		ts.Fatalf("usage: follow WORDS [PLACEHOLDER VALUE]...")
	}
	printed := ts.ReadFile("stdout") + ts.ReadFile("stderr")
	commands := regexp.MustCompile("belfry "+args[0]+"[^\"`;,)\n]*").FindAllString(printed, -1)
	if len(commands) == 0 {
		ts.Fatalf("no advice begins with %q in:\n%s", args[0], printed)
	}
	script := strings.NewReplacer(args[1:]...).Replace(strings.Join(slices.Compact(commands), "\n"))
	ts.Logf("%s", script)
	ts.Check(ts.Exec("sh", "-ec", script))
}

// serveKafka starts a broker without members, and sets a variable to its address. With "acls", it has the
// super user root and the user ann, whose passwords are their names.
//
//	kafka VARIABLE [acls]
func serveKafka(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: kafka VARIABLE [acls]")
	}
	options := []kfake.Opt{kfake.NumBrokers(1)}
	if slices.Contains(args, "acls") {
		options = append(options, kfake.ClusterID("with-acls")) // the default is that of "belfry up"
		options = append(options, kfake.EnableSASL(), kfake.EnableACLs(), kfake.Superuser("PLAIN", "root", "root"), kfake.User("PLAIN", "ann", "ann"))
	}
	broker, err := kfake.NewCluster(options...)
	ts.Check(err)
	ts.Defer(broker.Close)
	ts.Setenv(args[0], broker.ListenAddrs()[0])
}

// dropTopics deletes topics at BELFRY_BROKERS:
//
//	drop TOPIC...
func dropTopics(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: drop TOPIC...")
	}
	options := []kgo.Opt{kgo.SeedBrokers(ts.Getenv("BELFRY_BROKERS"))}
	if user := ts.Getenv("BELFRY_SASL_USER"); user != "" {
		options = append(options, kgo.SASL(plain.Auth{User: user, Pass: user}.AsMechanism()))
	}
	client, err := kadm.NewOptClient(options...)
	ts.Check(err)
	defer client.Close()
	deleted, err := client.DeleteTopics(context.Background(), args...)
	ts.Check(err)
	ts.Check(deleted.Error())
}

// expireRecords deletes all records of topics, as their retention would:
//
//	expire TOPIC...
func expireRecords(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) == 0 {
		ts.Fatalf("usage: expire TOPIC...")
	}
	client, err := kadm.NewOptClient(kgo.SeedBrokers(ts.Getenv("BELFRY_BROKERS")))
	ts.Check(err)
	defer client.Close()
	ends, err := client.ListCommittedOffsets(context.Background(), args...)
	ts.Check(err)
	ts.Check(ends.Error())
	deleted, err := client.DeleteRecords(context.Background(), ends.Offsets())
	ts.Check(err)
	ts.Check(deleted.Error())
}

// mirror copies the topics of one broker to another as MirrorMaker does, with "east." before their names:
//
//	mirror FROM TO
func mirror(ts *testscript.TestScript, neg bool, args []string) {
	if neg || len(args) != 2 {
		ts.Fatalf("usage: mirror FROM TO")
	}
	ctx, source := context.Background(), kafka.Options{Brokers: args[:1]}
	from, err := source.Client()
	ts.Check(err)
	defer from.Close()
	to, err := kgo.NewClient(kgo.SeedBrokers(args[1]), kgo.RecordPartitioner(kgo.ManualPartitioner()), kgo.MetadataMinAge(10*time.Millisecond))
	ts.Check(err)
	defer to.Close()
	topics, err := kadm.NewClient(from).ListTopics(ctx)
	ts.Check(err)
	var copies []*kgo.Record
	for name, details := range topics {
		_, err := kadm.NewClient(to).CreateTopic(ctx, int32(len(details.Partitions)), 1, nil, "east."+name)
		ts.Check(err)
		ts.Check(fetch.ReadAll(ctx, source, name, nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			copies = append(copies, &kgo.Record{Topic: "east." + name, Partition: r.Partition, Key: r.Key, Value: r.Value, Headers: r.Headers, Timestamp: r.Timestamp})
			return nil
		}))
	}
	ts.Check(to.ProduceSync(ctx, copies...).FirstErr())
}
