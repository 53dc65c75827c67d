package acl

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/kafka"
)

// allowEveryone is the setting with which Kafka leaves a resource open to all users until it gets its first ACL.
const allowEveryone = "allow.everyone.if.no.acl.found"

// FirstACLCaution goes with commands that others run, and with grants whose effect Belfry could not find out.
const FirstACLCaution = "on a Kafka with " + allowEveryone + "=true, as MSK is by default, the first ACL on a resource locks out all other users. " +
	`On such a Kafka, begin with "belfry acls admin" (docs/operating/kafka.md)`

// LockOutError says that rights were not granted, because other users would have lost theirs.
type LockOutError struct {
	// Resources have no ACL yet.
	Resources []string
	// Caller is the principal of the connection, or a placeholder.
	Caller string
	// Prefix is that of the topics.
	Prefix string
}

// Error implements error.
func (e *LockOutError) Error() string {
	return fmt.Sprintf("nothing was granted: this Kafka lets everybody use what has no ACL (%s=true), "+
		"so the first ACLs on %s would lock out their current users. The safe order is:\n"+
		"1. Make sure that the brokers are in super.users. Stop the Belfry processes that do not log in as %[3]s.\n"+
		"2. belfry acls admin --principal %[3]s --apply --force --prefix %[4]s\n"+
		"3. Give the other users their rights (belfry acls ROLE --apply --prefix %[4]s), and start their processes. For your own topics, use kafka-acls.sh.\n"+
		"4. Repeat this command. Once all applications on this Kafka have ACLs, set %[1]s=false.",
		allowEveryone, kafka.Abbreviate(e.Resources), e.Caller, e.Prefix)
}

// GrantOptions are the options of GrantSafely.
type GrantOptions struct {
	// Connection is how the Admin's client connects.
	Connection kafka.Options
	// Force accepts that others lose their access, as long as the caller can still change ACLs.
	Force bool
	// Warn is called if it is unknown whether others lose their access.
	Warn func(text string)
}

// GrantSafely is like Grant, but returns a *LockOutError instead of taking access from anybody.
func (a *Admin) GrantSafely(ctx context.Context, principal string, rights []ACL, o GrantOptions) error {
	probe, err := a.newAccessProbe(ctx, o.Connection)
	if err != nil {
		return err
	}
	existing, err := probe.acls(ctx, nil)
	if err != nil {
		return err
	}
	if needless := idempotence(); !needless.coveredBy(existing) && probe.writeImpliesIdempotence(ctx) {
		rights = slices.DeleteFunc(slices.Clone(rights), func(r ACL) bool { return slices.Equal(r.Operations, needless.Operations) })
	}
	first := slices.DeleteFunc(slices.Clone(rights), func(r ACL) bool { return r.coveredBy(existing) })
	switch {
	case len(first) > 0 && !o.Force:
		err = probe.checkOthersStay(ctx, first, o.Warn)
	case slices.ContainsFunc(first, ACL.onCluster):
		err = probe.checkCallerStays(ctx, principal, first)
	}
	if err != nil {
		return err
	}
	return a.Grant(ctx, principal, rights)
}

// checkOthersStay returns an error if the first ACLs on resources would close them to other users.
func (p *accessProbe) checkOthersStay(ctx context.Context, first []ACL, warn func(string)) error {
	open, err := p.allowsEveryone(ctx, first[0].Resource)
	if errors.Is(err, errDefaultUnknown) {
		warn("cannot tell whether Kafka denies access by default, so check that your schedulers and workers still work: " + FirstACLCaution)
		return nil
	}
	if err != nil || !open {
		return err
	}
	refusal := &LockOutError{Caller: "User:" + cmp.Or(p.connection.SASL.User, "YOUR-USER"), Prefix: p.names.Prefix}
	for _, r := range first {
		if r.Prefixed {
			r.Name += "*"
		}
		refusal.Resources = append(refusal.Resources, r.Resource+" "+r.Name)
	}
	return refusal
}

// checkCallerStays returns an error if the caller could not undo the first ACL on the cluster.
func (p *accessProbe) checkCallerStays(ctx context.Context, principal string, first []ACL) error {
	if !slices.ContainsFunc(first, func(r ACL) bool { return r.onCluster() && slices.Contains(r.Operations, allOperations) }) {
		principal = nobody // it will not be able to change ACLs either
	}
	shutOut, err := p.shutsOutCaller(ctx, resourceTopic, principal)
	if err == nil && shutOut {
		err = errors.New(`nothing was granted: after this first ACL on the cluster, you could never change ACLs again; begin with "belfry acls admin" for your own principal`)
	}
	return err
}

func (r ACL) onCluster() bool { return r.Resource == resourceCluster }

// coveredBy reports whether all resources of r already have an ACL, of whatever principal.
func (r ACL) coveredBy(existing []kmsg.DescribeACLsResponseResource) bool {
	return slices.ContainsFunc(existing, func(e kmsg.DescribeACLsResponseResource) bool {
		switch {
		case e.ResourceType != r.resourceType():
			return false
		case e.ResourcePatternType == kmsg.ACLResourcePatternTypePrefixed:
			return strings.HasPrefix(r.Name, e.ResourceName)
		}
		return e.ResourceName == "*" || e.ResourceName == r.Name && !r.Prefixed
	})
}
