package hosts

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/change"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/audit"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
)

// ErrNotFound means that no host of a name has joined.
var ErrNotFound = errors.New("there is no host")

// Writer adds and removes hosts. On a Kafka, that needs the right to make users, which servers normally lack.
type Writer struct {
	// Registry was read by NewWriter, and has the changes made here.
	Registry host.Registry
	// Warnings say what the changes leave to an administrator.
	Warnings []string

	author *change.Author
	kafka  *topicadmin.Admin
	acls   *acl.Admin
}

// NewWriter reads the joined hosts, and returns a writer that changes them. The author must be an admin without a scope.
func NewWriter(ctx context.Context, author *change.Author) (*Writer, error) {
	if err := author.Who.MayAll(access.Admin); err != nil {
		return nil, err
	}
	r, err := Read(ctx, author.Topics)
	return &Writer{
		Registry: r, author: author,
		kafka: topicadmin.NewAdmin(author.Topics.Client, author.Topics.Names),
		acls:  acl.NewAdmin(author.Topics.Client, author.Topics.Names),
	}, err
}

// NewHost says which host to add.
type NewHost struct {
	// File has the name, the cluster and the labels. For a Kafka it also says how to connect, and has a user if
	// somebody else has made one. For up, its brokers replace the listener's addresses.
	File host.File
	// Topics are the patterns of the topics to which the host may send messages.
	Topics []string
	EndsAt time.Time
	// Replace allows the name to be taken. The earlier file then stops working after Grace.
	Replace bool
	Grace   time.Duration
}

// warn adds a text to Warnings, for something that a change has left to an administrator.
func (s *Writer) warn(text string) { s.Warnings = append(s.Warnings, text) }

// invalidHost returns a *change.InvalidError with a formatted message, for a
// request about a host that the user must correct.
func invalidHost(format string, args ...any) error {
	return &change.InvalidError{Problems: job.Problems{{Message: fmt.Sprintf(format, args...)}}}
}

// Add lets a host join: it creates its credential and its rights, tests them, and writes its record. It returns the
// join file, which is not stored anywhere. If a step fails, it takes the new access back.
func (s *Writer) Add(ctx context.Context, o NewHost) (host.File, error) {
	f := o.File
	f.Prefix = s.author.Topics.Names.Prefix
	if err := s.checkNew(ctx, &o); err != nil {
		return f, err
	}
	h := host.Host{
		Name: f.Name, Cluster: f.Cluster, External: f.User != "", Topics: o.Topics, Labels: f.Labels,
		MadeAt: s.author.Instant(), MadeBy: s.author.Who.Name, EndsAt: o.EndsAt,
	}
	if err := s.newCredential(&h, &f); err != nil {
		return f, err
	}
	var old host.Replacement
	if earlier, ok := s.Registry.Hosts[h.Name]; ok {
		old = earlier.Replace(h.User, o.Grace, h.MadeAt)
	}
	if len(old.Kept) > host.MaxOldFiles {
		return f, invalidHost("host %s already has %d old join files that still work. Revoke them first: %s", h.Name, host.MaxOldFiles, host.RevokeOldCommand(h.Name))
	}
	h.OldFiles = old.Kept
	_, errRecord := topic.EncodeHost(h)
	rights, errRights := acl.HostRights(s.author.Topics.Names, &h)
	if err := errors.Join(errRecord, errRights); err != nil {
		return f, invalidHost("%v", err)
	}
	if err := s.grant(ctx, &h, &f, rights); err != nil {
		return f, err
	}
	if err := s.finishAdd(ctx, &h, &f, old.Revoked); err != nil {
		if !h.External {
			undo, cancel := context.WithTimeout(context.WithoutCancel(ctx), accessWait)
			defer cancel()
			err = errors.Join(err, s.revoke(undo, removeCommand(h.Name), h))
		}
		return f, err
	}
	if h.Certificate == "" {
		s.growQueues(ctx, h.Cluster)
	}
	return f, s.awaitUp(ctx, &h, true)
}

// growQueues gives the queues of a cluster a partition for each host and each other live worker, because a worker without
// one gets no runs. Schedulers with the minimum rights cannot do that themselves. A failure only adds a warning.
func (s *Writer) growQueues(ctx context.Context, cluster string) {
	names := s.author.Topics.Names
	roster, err := members.Read(ctx, s.author.Topics, members.Filter{})
	var others []*member.Heartbeat
	for _, m := range roster.Members {
		if _, joined := s.Registry.Hosts[m.ID]; !joined && m.Cluster == cluster && m.Status == member.StatusLive {
			others = append(others, &m.Heartbeat)
		}
	}
	needed := member.PartitionsNeeded(others)
	for _, h := range s.Registry.Hosts {
		if h.Cluster == cluster {
			needed++
		}
	}
	for _, queue := range []string{names.Runs(cluster), names.Retries(cluster)} {
		_, failed := s.kafka.GrowQueue(ctx, queue, int32(needed))
		err = cmp.Or(failed, err)
	}
	if err != nil {
		s.warn(fmt.Sprintf("a host without a partition gets no runs, and a queue of %s did not grow (%v); run: %s", cluster, err, topic.ResizeCommand(cluster, needed)))
	}
}

// checkNew returns an error if a host cannot join: its name or cluster is invalid,
// its name or user is taken, or there are too many hosts.
func (s *Writer) checkNew(ctx context.Context, o *NewHost) error {
	f := &o.File
	if err := errors.Join(host.CheckName(f.Name), job.CheckCluster(f.Cluster)); err != nil {
		return invalidHost("%v", err)
	}
	for _, other := range s.Registry.Hosts {
		if other.HasUser(f.User) && other.Name != f.Name {
			return invalidHost("host %s has the user %s; each host needs its own, so that it can be removed alone", other.Name, f.User)
		}
	}
	if _, taken := s.Registry.Hosts[f.Name]; taken && o.Replace {
		return nil
	} else if taken {
		return invalidHost("host %s has already joined; --replace creates a new join file and revokes the old one", f.Name)
	}
	if err := s.Registry.CheckRoom(); err != nil {
		return invalidHost("%v", err)
	}
	roster, err := members.Read(ctx, s.author.Topics, members.Filter{})
	if slices.ContainsFunc(roster.Members, func(m member.Listed) bool { return m.ID == f.Name && m.Role == member.RoleScheduler }) {
		return invalidHost("a scheduler has the name %s; choose another", f.Name)
	}
	return err
}

// finishAdd creates the topics of a new host's cluster, tests its join file, revokes the files that it replaces, and
// writes its record. In that order, a host never loses its old file for one that does not work.
func (s *Writer) finishAdd(ctx context.Context, h *host.Host, f *host.File, replaced []host.Host) error {
	if _, err := s.kafka.EnsureTopics(ctx, []string{h.Cluster}, 0, topicadmin.EnsureOptions{SkipHidden: true}); err != nil {
		return fmt.Errorf("making the topics of %s: %w", h.Cluster, err)
	}
	if err := s.tryLogin(ctx, h, f); err != nil {
		return err
	}
	if err := s.revoke(ctx, removeCommand(h.Name), replaced...); err != nil {
		return err
	}
	return s.write(ctx, audit.HostAdd, h.Name, h)
}

// find returns the record of a joined host, or an error that wraps ErrNotFound.
func (s *Writer) find(name string) (host.Host, error) {
	h, ok := s.Registry.Hosts[name]
	if !ok {
		return h, fmt.Errorf("%w %.80q", ErrNotFound, name)
	}
	return h, nil
}

// Renew sets a new time at which the access of a host of "belfry up" expires. Its join
// file stays the same. Hosts of another Kafka do not expire.
func (s *Writer) Renew(ctx context.Context, name string, endsAt time.Time) error {
	h, err := s.find(name)
	if err != nil {
		return err
	}
	if h.Certificate == "" {
		return invalidHost("Kafka users do not expire; for a new password or CA, run: %s", host.RotateCommand(name, h.Cluster))
	}
	h.EndsAt = endsAt
	return s.write(ctx, audit.HostRenew, name, &h)
}

// Remove ends the access of a host, also on its open connections, deletes its record, ends its drain, and returns what that
// said. With keepUser, it leaves the Kafka user and its ACLs to an administrator.
func (s *Writer) Remove(ctx context.Context, name string, keepUser bool) (host.Host, error) {
	h, err := s.find(name)
	if err == nil && !keepUser {
		err = s.revoke(ctx, removeCommand(name), h.Files()...)
	}
	if err != nil {
		return h, err
	}
	if err := s.write(ctx, audit.HostRemove, name, nil); err != nil {
		return h, err
	}
	if err := s.awaitUp(ctx, &h, false); err != nil {
		return h, err
	}
	return h, members.NewWriter(s.author).EndDrain(ctx, name, true)
}

// removeCommand returns the command that removes a host, for errors that advise it.
func removeCommand(name string) string { return "belfry host remove " + name }

// RevokeOld revokes at once the replaced join files of a host that still work during a grace period, and
// returns their records. With keepUser, it leaves their Kafka users to an administrator.
func (s *Writer) RevokeOld(ctx context.Context, name string, keepUser bool) ([]host.Host, error) {
	h, err := s.find(name)
	old := h.OldFiles
	if err != nil || len(old) == 0 {
		return nil, err
	}
	if !keepUser {
		if err := s.revoke(ctx, host.RevokeOldCommand(name), old...); err != nil {
			return nil, err
		}
	}
	h.OldFiles = nil
	if err := s.write(ctx, audit.HostRevokeOld, name, &h); err != nil {
		return nil, err
	}
	for i := range old {
		if err := s.awaitUp(ctx, &old[i], false); err != nil {
			return nil, err
		}
	}
	return old, nil
}

// write writes the record of a host, or its tombstone if h is nil, with an audit record. It also applies that to Registry.
func (s *Writer) write(ctx context.Context, action audit.Action, name string, h *host.Host) error {
	note, key := audit.Record{Action: action}, host.KeyPrefix+name
	var value []byte
	var errValue, errBefore, errAfter error
	if before, ok := s.Registry.Hosts[name]; ok {
		note.Before, errBefore = auditedHost(&before)
	}
	if h != nil {
		value, errValue = topic.EncodeHost(*h)
		note.After, errAfter = auditedHost(h)
	}
	noted, err := s.author.Audit(note)
	if err := errors.Join(errValue, errBefore, errAfter, err); err != nil {
		return fmt.Errorf("encoding host %s: %w", name, err)
	}
	if err := s.author.Write(ctx, &kgo.Record{Topic: s.author.Topics.Names.Access(), Key: []byte(key), Value: value}, noted); err != nil {
		return err
	}
	topic.ApplyHost(&s.Registry, key, value)
	return nil
}

// auditedHost encodes what the audit log shows of a host. It leaves out the fingerprints and addresses of its record.
func auditedHost(h *host.Host) ([]byte, error) {
	return topic.Marshal(struct {
		Name    string    `json:"name"`
		Cluster string    `json:"cluster"`
		User    string    `json:"user"`
		Topics  []string  `json:"topics,omitempty"`
		EndsAt  time.Time `json:"ends_at,omitzero"`

		OldFileEndsAt time.Time `json:"old_file_ends_at,omitzero"`
	}{h.Name, h.Cluster, h.User, h.Topics, h.EndsAt, h.OldFilesEnd()})
}
