package hosts

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
)

// admitted returns the join files that the records allow now: for the listener by their certificate, and for the broker by their
// user. A file that has expired is included with a refusal, so that its host learns why it is not let in.
func (c *reconciler) admitted(r *host.Registry, now time.Time) (clients map[string]front.Host, users map[string]host.Host) {
	clients, users = map[string]front.Host{}, map[string]host.Host{}
	for _, h := range r.Hosts {
		client := c.client(&h)
		if h.Expired(now) {
			what, remedy := r.Problem(&h, now)
			client.Refusal = what + ". To fix it on the Belfry server: " + remedy
		}
		clients[h.Certificate], users[h.User] = client, h
		for _, old := range h.OldFiles {
			if !old.Expired(now) {
				clients[old.Certificate], users[old.User] = c.client(&old), old
			}
		}
	}
	return clients, users
}

// client returns what the listener needs to know about a host's join file: its user, the addresses to tell it, and the
// consumer groups and transactional IDs that a worker of its cluster may use.
func (c *reconciler) client(h *host.Host) front.Host {
	known := front.Host{Name: h.Name, User: h.User, Addresses: h.Addresses}
	known.Groups, known.Transactions = acl.Coordinated(acl.WorkerRights(c.p.Names, h.Cluster))
	return known
}

// deleteUsers deletes the users of the broker that this process has created and that are no longer wanted, because their
// hosts were removed or have new join files.
func (c *reconciler) deleteUsers(ctx context.Context, wanted map[string]host.Host) error {
	for user, mechanism := range c.users {
		if _, ok := wanted[user]; ok {
			continue
		}
		if err := c.acls.DeleteUser(ctx, mechanism, user); err != nil {
			return err
		}
		delete(c.users, user)
	}
	return nil
}

// createUsers gives each wanted join file a user in the broker, unless it has one. An error for one host does not keep the others out.
func (c *reconciler) createUsers(ctx context.Context, wanted map[string]host.Host) (err error) {
	for _, h := range wanted {
		if c.users[h.User] == "" && h.Certificate != "" {
			err = errors.Join(err, c.createUser(ctx, &h))
		}
	}
	return err
}

// createUser creates the broker's user for a host's join file, with only the rights that the host's worker needs. The
// rights come first, so that the host cannot log in without them.
func (c *reconciler) createUser(ctx context.Context, h *host.Host) error {
	rights, err := acl.HostRights(c.p.Names, h)
	if err == nil {
		err = c.acls.Grant(ctx, "User:"+h.User, rights)
	}
	if err == nil {
		err = c.acls.CreateUser(ctx, h.Mechanism, h.User, h.Certificate)
	}
	if err != nil {
		return fmt.Errorf("host %s: %w", h.Name, err)
	}
	c.users[h.User] = h.Mechanism
	return nil
}
