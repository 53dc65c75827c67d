package acl

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/kafka"
)

const (
	// nobody is a principal that no client has.
	nobody = "User:belfry-probe"
	// probeWait is how long a broker may take to learn of an ACL or a user.
	probeWait = 20 * time.Second
)

var errDefaultUnknown = errors.New("it is unknown whether Kafka denies by default")

// accessProbe finds out whether Kafka allows what no ACL covers. Brokers hide the value of that
// setting, so it tries a resource that does not exist. It asks one broker, because each learns of
// a change in its own time.
type accessProbe struct {
	*Admin
	connection kafka.Options
	node       int32
	name       string // of the resource, and of the temporary user
}

func (a *Admin) newAccessProbe(ctx context.Context, connection kafka.Options) (*accessProbe, error) {
	about, err := a.adm.BrokerMetadata(ctx)
	if err != nil {
		return nil, fmt.Errorf("listing brokers: %w", err)
	}
	if len(about.Brokers) == 0 {
		return nil, errors.New("Kafka lists no broker")
	}
	return &accessProbe{a, connection, about.Brokers[0].NodeID, "probe-of-belfry-" + strings.ToLower(rand.Text())}, nil
}

// acls returns the resources of a name that have ACLs, or all of them if name is nil.
func (p *accessProbe) acls(ctx context.Context, name *string) ([]kmsg.DescribeACLsResponseResource, error) {
	resp, err := (&kmsg.DescribeACLsRequest{
		ResourceType: kmsg.ACLResourceTypeAny, ResourceName: name, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAny,
	}).RequestWith(ctx, p.cl.Broker(int(p.node)))
	if err == nil {
		err = kerr.ErrorForCode(resp.ErrorCode)
	}
	if err != nil {
		return nil, kafka.NeedsRight(fmt.Errorf("listing the ACLs: %w", err), "Alter on the cluster")
	}
	return resp.Resources, nil
}

// writeImpliesIdempotence reports whether the broker is of Kafka 2.8 or later, which also brought DescribeCluster.
func (p *accessProbe) writeImpliesIdempotence(ctx context.Context) bool {
	versions, err := p.adm.ApiVersions(ctx)
	own := versions[p.node]
	_, known := own.KeyMaxVersion(kmsg.DescribeCluster.Int16())
	return err == nil && known
}

// allowsEveryone reports whether resources of a kind are open to all users while they have no ACL.
// The error is errDefaultUnknown if the caller is a super user and no other user can be made.
func (p *accessProbe) allowsEveryone(ctx context.Context, kind string) (bool, error) {
	if kind == resourceCluster {
		kind = resourceTopic
	}
	if allowed, err := p.allowed(ctx, p.cl, kind); err != nil || !allowed {
		return false, err
	}
	if shutOut, err := p.shutsOutCaller(ctx, kind, nobody); err != nil || shutOut {
		return shutOut, err
	}
	if p.lacksSetting(ctx) {
		return false, nil
	}
	for _, mechanism := range []kadm.ScramMechanism{kadm.ScramSha512, kadm.ScramSha256} {
		if allowed, err := p.allowsNewUser(ctx, kind, mechanism.String()); !errors.Is(err, errDefaultUnknown) {
			return allowed, err
		}
	}
	return false, errDefaultUnknown
}

// allowed reports whether a client may describe the resource.
func (p *accessProbe) allowed(ctx context.Context, cl *kgo.Client, kind string) (bool, error) {
	broker := cl.Broker(int(p.node))
	if kind == resourceTopic {
		resp, err := (&kmsg.MetadataRequest{Topics: []kmsg.MetadataRequestTopic{{Topic: &p.name}}}).RequestWith(ctx, broker)
		return err == nil && len(resp.Topics) == 1 && !kafka.Denied(kerr.ErrorForCode(resp.Topics[0].ErrorCode)), err
	}
	req := &kmsg.FindCoordinatorRequest{CoordinatorKey: p.name, CoordinatorKeys: []string{p.name}}
	if kind == resourceTransactionalID {
		req.CoordinatorType = 1
	}
	resp, err := req.RequestWith(ctx, broker)
	if err == nil && len(resp.Coordinators) == 1 {
		resp.ErrorCode = resp.Coordinators[0].ErrorCode
	}
	return err == nil && !kafka.Denied(kerr.ErrorForCode(resp.ErrorCode)), err
}

// shutsOutCaller reports whether the resource is closed to the caller while principal has its only ACL.
func (p *accessProbe) shutsOutCaller(ctx context.Context, kind, principal string) (shutOut bool, err error) {
	right := []ACL{{Resource: kind, Name: p.name, Operations: []string{"describe"}}}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*probeWait) // an interruption must not leave the ACL
	defer cancel()
	if err := p.Grant(ctx, principal, right); err != nil {
		return false, err
	}
	defer func() { err = errors.Join(err, p.Revoke(ctx, principal, right), p.awaitACLs(ctx, 0)) }()
	if err := p.awaitACLs(ctx, 1); err != nil {
		return false, err
	}
	allowed, err := p.allowed(ctx, p.cl, kind)
	return !allowed, err
}

// awaitACLs waits until the broker knows n ACLs on the resource.
func (p *accessProbe) awaitACLs(ctx context.Context, n int) error {
	ctx, cancel := context.WithTimeout(ctx, probeWait)
	defer cancel()
	for {
		if known, err := p.acls(ctx, &p.name); err != nil || len(known) == n {
			return err
		}
		if !clock.Sleep(ctx, kafka.MetadataMinAge) {
			return fmt.Errorf("waiting for broker %d to learn of an ACL: %w", p.node, ctx.Err())
		}
	}
}

// lacksSetting reports whether the broker is known to leave allowEveryone at its default, which is false.
func (p *accessProbe) lacksSetting(ctx context.Context) bool {
	all, err := p.adm.DescribeBrokerConfigs(ctx, p.node)
	return err == nil && len(all) == 1 && all[0].Err == nil &&
		!slices.ContainsFunc(all[0].Configs, func(c kadm.Config) bool { return c.Key == allowEveryone && c.MaybeValue() != "false" })
}

// allowsNewUser reports whether a temporary SCRAM user without rights may describe the resource.
func (p *accessProbe) allowsNewUser(ctx context.Context, kind, mechanism string) (allowed bool, err error) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), 2*probeWait) // an interruption must not leave the user
	defer cancel()
	o := p.connection
	o.SASL, o.Credentials, o.Log = kafka.SASL{Mechanism: mechanism, User: p.name, Password: rand.Text()}, new(kafka.CredentialCache), nil
	if p.connection.SASL.Mechanism == "" || p.CreateUser(ctx, mechanism, p.name, o.SASL.Password) != nil {
		return false, errDefaultUnknown
	}
	defer func() { err = cmp.Or(p.DeleteUser(ctx, mechanism, p.name), err) }()
	cl, err := o.Client()
	if err != nil {
		return false, err
	}
	defer cl.Close()
	login, stop := context.WithTimeout(ctx, probeWait)
	defer stop()
	for {
		if allowed, err = p.allowed(login, cl, kind); err == nil {
			return allowed, nil
		}
		if errors.Is(err, kerr.UnsupportedSaslMechanism) || !clock.Sleep(login, kafka.MetadataMinAge) {
			return false, errDefaultUnknown
		}
	}
}
