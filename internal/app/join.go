package app

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/heartbeat"
)

const (
	// accessEvery is how often a worker asks whether it is still let in.
	accessEvery = 3 * time.Second
	// refusalsToStop is how many refusals in a row, a second apart, stop it. One broker may lag behind the others.
	refusalsToStop = 3
	// twoHeartbeats is a little more than the time that a worker takes for those.
	twoHeartbeats = 2500 * time.Millisecond
)

// await waits until a broker answers. A host of up keeps only the address at which it did.
func (o *Node) await(ctx context.Context) error {
	if o.Join == nil {
		_, err := AwaitKafka(ctx, &o.Kafka, o.FindLogin, o.Wait, o.Log)
		return err
	}
	quiet := o.Kafka
	quiet.Log = nil // its advice is about flags
	seed, err := kafka.AwaitSeed(ctx, quiet, o.Wait, o.Log)
	if err == nil && o.Join.Trusts != "" { // the others lead to the same broker, or nowhere
		o.Kafka.Brokers = []string{seed}
	}
	return err
}

// checkNameFree fails if another process sends heartbeats under the name of the join file. Otherwise the newer
// one would win, and two services would stop each other for ever. It must be called before executors are
// opened, because those kill what runs under their name. usedOn is the hostname of that process.
func (n *process) checkNameFree(ctx context.Context) (usedOn string, err error) {
	before, err := n.lastHeartbeat(ctx)
	if err != nil || before.Status != member.StatusLive {
		return "", err
	}
	if !clock.Sleep(ctx, twoHeartbeats) {
		return "", ctx.Err()
	}
	after, err := n.lastHeartbeat(ctx)
	if after.Status == member.StatusLive && after.Seq != before.Seq {
		return after.Host, fmt.Errorf(`the join file of host %s is in use by a worker on %q; stop that one, or give each host its own file with "belfry host add"`, n.Name, after.Host)
	}
	return "", err
}

// lastHeartbeat returns what the recent heartbeats say of this member's name, or the zero value.
func (n *process) lastHeartbeat(ctx context.Context) (member.Member, error) {
	partitions, err := fetch.Leaders(ctx, n.client, n.Names.Members())
	if err != nil {
		return member.Member{}, err
	}
	var view member.View
	window := fetch.Window{Since: time.Now().Add(-twoHeartbeats), MinRecords: 500, MaxRecords: 10_000}
	_, err = heartbeat.ReadLanes(ctx, n.client, n.Kafka, n.Names.Members(), min(len(partitions), member.LanesMost), window, func(r *kgo.Record) error {
		if string(r.Key) != n.Name {
			return nil
		}
		if b, err := topic.DecodeHeartbeat(r.Value); err == nil {
			view.Observe(r.Partition, b)
		}
		return nil
	})
	found, _ := view.Find(n.Name)
	return found, err
}

// joinRefusal explains an error that says that a join file does not work. It returns nil for others.
func joinRefusal(f *host.File, err error) error {
	at, replace := strings.Join(f.Brokers, ", "), "For a new file, run this on the Belfry server: "+host.ReplaceCommand(f.Name, f.Cluster)
	switch {
	case errors.As(err, new(*tls.CertificateVerificationError)):
		return fmt.Errorf("the server at %s is not the one that the join file of host %s trusts, so no credentials were sent: %s\n%s", at, f.Name, err.Error(), replace)
	case kafka.CertificateRefused(err):
		return fmt.Errorf("%s refuses the join file: host %s was removed, or its join file was replaced\n%s", at, f.Name, replace)
	case kafka.Classify(err) != kafka.ClassAuthorization:
		return nil
	case f.Trusts != "": // up gives the reason
		return fmt.Errorf("%s refuses the join file: %s", at, err.Error())
	}
	return fmt.Errorf("%s refuses the join file: host %s was removed, has a newer join file, or belongs to another Kafka: %s\n%s", at, f.Name, err.Error(), replace)
}

// errRestored ends a worker whose runs belong to the installation that was replaced.
var errRestored = errors.New("the topics were restored from a backup or recreated. Restart the worker (its systemd unit does so automatically)")

// installationIDs are the IDs of two topics, or zero where one is missing.
type installationIDs struct{ members, events [16]byte }

func (n *process) installationIDs(ctx context.Context, cl *kgo.Client) (ids installationIDs, err error) {
	ids.members, err = kafka.TopicID(ctx, cl, n.Names.Members())
	if err == nil {
		ids.events, err = kafka.TopicID(ctx, cl, n.Names.Events())
	}
	return ids, err
}

// replace reports whether both topics are new. If only one is, an operator has emptied it, and the worker goes on.
func (ids installationIDs) replace(old installationIDs) bool {
	var none [16]byte
	exist := ids.members != none && ids.events != none
	return exist && ids.members != old.members && ids.events != old.events
}

// failWhenRefused fails when the topics are no longer the same, or the join file f, which may be nil, no longer
// works. The worker alone would take that for an outage.
func (n *process) failWhenRefused(ctx context.Context, f *host.File) error {
	o := n.Kafka
	o.Log = nil
	cl, err := o.Client(kgo.RequestRetries(0), kgo.MetadataMaxAge(time.Hour))
	if err != nil {
		return err
	}
	defer cl.Close()
	var first installationIDs
	for wait, refusals := time.Duration(0), 0; clock.Sleep(ctx, wait); {
		ids, err := n.installationIDs(ctx, cl)
		var refusal error
		if f != nil {
			refusal = joinRefusal(f, err)
		}
		first = installationIDs{cmp.Or(first.members, ids.members), cmp.Or(first.events, ids.events)}
		if ids.replace(first) {
			refusal = errRestored
		}
		if wait, refusals = time.Second, refusals+1; refusal == nil {
			wait, refusals = accessEvery, 0
		}
		if refusals == refusalsToStop {
			n.Log.Error("the worker is stopping, because the credentials in its join file no longer work. Run belfry host list to see if they have expired or were removed", "error", refusal)
			n.lockedOut.Store(true)
			return refusal
		}
	}
	return ctx.Err()
}
