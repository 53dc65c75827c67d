package acl

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// scramIterations is Kafka's minimum. The passwords are random, so more would protect nothing.
const scramIterations = 4096

func scramMechanism(name string) kadm.ScramMechanism {
	if name == kadm.ScramSha256.String() {
		return kadm.ScramSha256
	}
	return kadm.ScramSha512
}

// CreateUser creates a SCRAM user. It needs Kafka 2.7, or 3.5 without ZooKeeper.
func (a *Admin) CreateUser(ctx context.Context, mechanism, user, password string) error {
	done, err := a.adm.AlterUserSCRAMs(ctx, nil, []kadm.UpsertSCRAM{{
		User: user, Mechanism: scramMechanism(mechanism), Iterations: scramIterations, Password: password,
	}})
	if err = errors.Join(err, done.Error()); err != nil {
		return fmt.Errorf("creating user %s: %w", user, err)
	}
	return nil
}

// DeleteUser deletes all ACLs of a SCRAM user, which acts on its open connections, and then the
// user. It succeeds if there is no such user.
func (a *Admin) DeleteUser(ctx context.Context, mechanism, user string) error {
	if err := a.deleteACLs(ctx, []kmsg.DeleteACLsRequestFilter{{
		Principal: new("User:" + user), ResourceType: kmsg.ACLResourceTypeAny, ResourcePatternType: kmsg.ACLResourcePatternTypeAny,
		Operation: kmsg.ACLOperationAny, PermissionType: kmsg.ACLPermissionTypeAllow,
	}}); err != nil {
		return err
	}
	done, err := a.adm.AlterUserSCRAMs(ctx, []kadm.DeleteSCRAM{{User: user, Mechanism: scramMechanism(mechanism)}}, nil)
	if err = errors.Join(err, done.Error()); err != nil && !errors.Is(err, kerr.ResourceNotFound) {
		return fmt.Errorf("deleting user %s: %w", user, err)
	}
	return nil
}

// HasUser reports whether a SCRAM user exists.
func (a *Admin) HasUser(ctx context.Context, user string) (bool, error) {
	users, err := a.adm.DescribeUserSCRAMs(ctx, user)
	return len(users[user].CredInfos) > 0, err
}

// Revoke takes back what Grant has given.
func (a *Admin) Revoke(ctx context.Context, principal string, rights []ACL) error {
	var filters []kmsg.DeleteACLsRequestFilter
	for _, c := range creations(principal, rights) {
		filters = append(filters, kmsg.DeleteACLsRequestFilter{
			Principal: &principal, ResourceType: c.ResourceType, ResourceName: &c.ResourceName, ResourcePatternType: c.ResourcePatternType,
			Operation: c.Operation, PermissionType: c.PermissionType,
		})
	}
	return a.deleteACLs(ctx, filters)
}

func (a *Admin) deleteACLs(ctx context.Context, filters []kmsg.DeleteACLsRequestFilter) error {
	resp, err := (&kmsg.DeleteACLsRequest{Filters: filters}).RequestWith(ctx, a.cl)
	for i := 0; err == nil && i < len(resp.Results); i++ {
		err = kerr.ErrorForCode(resp.Results[i].ErrorCode)
		for _, acl := range resp.Results[i].MatchingACLs {
			err = errors.Join(err, kerr.ErrorForCode(acl.ErrorCode))
		}
	}
	if err != nil {
		return fmt.Errorf("deleting ACLs: %w", err)
	}
	return nil
}

// UsersWithRights returns the users that an ACL names for a topic.
func (a *Admin) UsersWithRights(ctx context.Context, name string) (users []string, err error) {
	found, err := a.adm.DescribeACLs(ctx, kadm.NewACLs().Topics(name).ResourcePatternType(kadm.ACLPatternLiteral).Operations().Allow().AllowHosts())
	for _, result := range found {
		err = errors.Join(err, result.Err)
		for _, acl := range result.Described {
			users = append(users, strings.TrimPrefix(acl.Principal, "User:"))
		}
	}
	slices.Sort(users)
	return slices.Compact(users), err
}
