package hosts

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
)

// accessWait is how long a change of users and ACLs may take to have its effect.
const accessWait = 20 * time.Second

// newCredential generates what a new host logs in with, and puts it into its join file f. That is
// a Kafka user with a password, unless an administrator has made one, and for "belfry up" also a
// certificate. The record h only gets what is not secret.
func (s *Writer) newCredential(h *host.Host, f *host.File) (err error) {
	if !h.External {
		f.User, f.Password = host.UserPrefix+h.Name+"."+strings.ToLower(rand.Text()[:8]), rand.Text()
	}
	if l := s.Registry.Listener; l != nil {
		if f.Certificate, f.Key, err = host.NewCertificate(h.Name, rand.Text()+rand.Text()); err != nil {
			return err
		}
		if len(f.Brokers) == 0 {
			f.Brokers = l.Addresses
		}
		// The key is the credential. The login only tells the broker whose ACLs apply.
		h.Certificate, h.Trusts = host.Fingerprint(f.Certificate), host.Fingerprint(l.Certificate)
		f.TLS, f.Trusts, f.Mechanism, f.Password = true, h.Trusts, "SCRAM-SHA-256", h.Certificate
	}
	h.User, h.Mechanism, h.Addresses = f.User, f.Mechanism, f.Brokers
	return nil
}

// grant creates the Kafka user and the ACLs of a new host. If the caller may not do that, the error
// lists the commands for Kafka's administrator. It does nothing for a user that exists, or for
// "belfry up", which makes its users from the host's record.
func (s *Writer) grant(ctx context.Context, h *host.Host, f *host.File, rights []acl.ACL) error {
	if h.Certificate != "" || h.External {
		return nil
	}
	if err := change.BeginWriting(ctx); err != nil {
		return err
	}
	err := s.acls.GrantSafely(ctx, "User:"+h.User, rights, acl.GrantOptions{Connection: s.author.Topics.Kafka, Warn: s.warn})
	if errors.Is(err, kerr.SecurityDisabled) {
		return fmt.Errorf("this Kafka has no authorizer, so a host could neither be limited nor removed; turn on SASL and ACLs (docs/operating/kafka.md), "+
			"or do without a join file: belfry worker --name %[1]s --label %[2]s=%[1]s --cluster %[3]s --brokers %[4]s", h.Name, host.Label, h.Cluster, strings.Join(h.Addresses, ","))
	}
	if err == nil {
		if err = s.acls.CreateUser(ctx, h.Mechanism, h.User, f.Password); err != nil {
			err = errors.Join(err, s.acls.Revoke(ctx, "User:"+h.User, rights))
		}
	}
	if err == nil || errors.As(err, new(*acl.LockOutError)) {
		return err
	}
	user := host.UserPrefix + h.Name
	return fmt.Errorf("%w\nAsk Kafka's administrator for this user and these rights:\n"+
		"kafka-configs.sh --alter --entity-type users --entity-name %s --add-config '%s=[password=PASSWORD]'\n%s\nCaution: %s.\n"+
		"Then repeat this command with: --user %[2]s --password-file FILE", err, user, h.Mechanism, aclCommands(user, rights), acl.FirstACLCaution)
}

// aclCommands returns the kafka-acls commands that grant rights to a user, one on each line, for an administrator to run.
func aclCommands(user string, rights []acl.ACL) string {
	var lines []string
	for _, r := range rights {
		lines = append(lines, r.Command("User:"+user))
	}
	return strings.Join(lines, "\n")
}

// revoke ends the access to Kafka of join files of one host. It tries all of them. finish is the command that an
// error advises to repeat with --keep-user, once an administrator has done that part.
func (s *Writer) revoke(ctx context.Context, finish string, files ...host.Host) error {
	var failures []error
	for i := range files {
		failures = append(failures, s.revokeFile(ctx, &files[i]))
	}
	if err := errors.Join(failures...); err != nil {
		return fmt.Errorf("%w\nThen finish the removal, without touching the Kafka user again: %s --keep-user", err, finish)
	}
	return nil
}

// revokeFile ends the access to Kafka of one join file by deleting its user. Of a user that somebody else has made, it
// only deletes a worker's ACLs. It does nothing for "belfry up", which follows the host's record.
func (s *Writer) revokeFile(ctx context.Context, h *host.Host) error {
	if h.Certificate != "" {
		return nil
	}
	if err := change.BeginWriting(ctx); err != nil {
		return err
	}
	rights, err := acl.HostRights(s.author.Topics.Names, h)
	if !h.External {
		err = s.acls.DeleteUser(ctx, h.Mechanism, h.User)
	} else if err == nil {
		err = s.acls.Revoke(ctx, "User:"+h.User, rights)
	}
	if err == nil {
		return nil
	}
	return fmt.Errorf("host %s may still have access: %w\nAsk Kafka's administrator to delete the user %s and the ACLs below. Deleting the ACLs also blocks its open connections:\n%s",
		h.Name, err, h.User, strings.ReplaceAll(aclCommands(h.User, rights), " --add ", " --remove "))
}

// tryLogin logs in with a new join file until Kafka accepts it, so that a file that cannot work is never
// handed out. It warns if the host can also use topics that it was not granted. It skips a file for other
// addresses than the caller's, which perhaps only hosts can reach.
func (s *Writer) tryLogin(ctx context.Context, h *host.Host, f *host.File) error {
	own := s.author.Topics.Kafka
	if h.Certificate != "" || !slices.Contains(f.Brokers, own.Brokers[0]) {
		return nil
	}
	o := own.Joined(f)
	o.Brokers, o.Log = own.Brokers, nil
	cl, err := o.Client()
	if err != nil {
		return err
	}
	defer cl.Close()
	if err := eventually(ctx, func(ctx context.Context) error {
		return kafka.CheckAccess(ctx, cl, s.author.Topics.Names.Runs(h.Cluster))
	}); err != nil {
		return fmt.Errorf("Kafka does not let user %s work for %s: %s\nThe user needs the rights of \"belfry acls worker\", and a listener that offers %s "+
			"without a client certificate; --mechanism and --address choose others", h.User, h.Cluster, err.Error(), h.Mechanism)
	}
	if kafka.CheckAccess(ctx, cl, "no-topic-of-"+h.Name) == nil {
		s.warn("Kafka also lets this host use topics that it was not granted. Make Kafka deny by default (docs/operating/kafka.md)")
	}
	return nil
}

// awaitUp waits until "belfry up" has created the user of a host, or deleted it if joined is false. That is the last
// thing that up does after a change of the record. It returns at once for a host of another Kafka.
func (s *Writer) awaitUp(ctx context.Context, h *host.Host, joined bool) error {
	if h.Certificate == "" {
		return nil
	}
	return eventually(ctx, func(ctx context.Context) error {
		has, err := s.acls.HasUser(ctx, h.User)
		if err == nil && has != joined {
			err = fmt.Errorf(`the change of host %s is stored, but "belfry up" has not acted on it; see its log`, h.Name)
		}
		return err
	})
}

// eventually repeats try with growing pauses until it succeeds, for at most accessWait, and otherwise
// returns its last error. Kafka takes a while to spread changes of users and ACLs.
func eventually(ctx context.Context, try func(context.Context) error) (last error) {
	ctx, cancel := context.WithTimeout(ctx, accessWait)
	defer cancel()
	for pause := 10 * time.Millisecond; ; pause = min(2*pause, time.Second) {
		err := try(ctx)
		if err == nil {
			return nil
		}
		if last == nil || ctx.Err() == nil {
			last = err
		}
		select {
		case <-ctx.Done():
			return last
		case <-time.After(pause):
		}
	}
}

// RevokeUnlisted deletes the Kafka users that a host still has although its record is
// gone, as after the topics were deleted. It returns their names.
func (s *Writer) RevokeUnlisted(ctx context.Context, name string) ([]string, error) {
	users := Unlisted(ctx, s.author.Topics, &s.Registry)[name]
	for _, user := range users {
		for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} { // only the record has said which
			if err := s.acls.DeleteUser(ctx, mechanism, user); err != nil {
				return nil, fmt.Errorf("host %s may still have access: %w", name, err)
			}
		}
	}
	return users, nil
}
