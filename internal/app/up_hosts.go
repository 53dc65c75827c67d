package app

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin/mutate"
	"github.com/belfry-cron/belfry/internal/admin/query"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/access"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/acl"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/metadata"
	"github.com/belfry-cron/belfry/internal/worker"
)

// HostsOptions say how hosts reach an Up.
type HostsOptions struct {
	// Listen is the address of the listener for hosts. If it is empty, there is none.
	Listen string
	// Advertise are the addresses for join files, with or without a port. By default they follow from Listen.
	Advertise []string
}

// brokerOptions returns the options of the embedded broker. Commands on other hosts outlive a power cut
// here, so the broker must not forget that they were started.
func (o *UpOptions) brokerOptions() broker.Options {
	b := broker.Options{Dir: o.Dir, Listen: o.Listen, Registry: o.Registry, Log: o.Log}
	b.HeartbeatTopics = []string{o.Names.Members(), o.Names.Control()}
	b.Dispensable = func(name string) bool { return strings.HasPrefix(name, o.Names.Output("")) }
	rules := syncRules{o.Names}
	b.Durable, b.SyncSoon, b.Bulk = rules.durable, rules.result, rules.bulk
	// After a crash, these topics tell the shards which runs have started. If a laptop was off for two days and its
	// last heartbeats were deleted, every run that it had claimed would count as started.
	b.ExpireLater = []string{o.Names.Members(), o.Names.Control(), o.Names.Events()}
	if o.Hosts.Listen != "" {
		b.HostUsers = host.UserPrefix
	}
	return b
}

// addresses returns the addresses for join files. For a listener on all interfaces, these are
// the machine's name and addresses, of which a worker uses the first that answers.
func (o HostsOptions) addresses(bound netip.AddrPort, machine string) (all []string, err error) {
	names := o.Advertise
	if name, _, _ := net.SplitHostPort(o.Listen); len(names) == 0 && !bound.Addr().IsUnspecified() {
		names = []string{name}
	}
	if len(names) == 0 {
		own, err := net.InterfaceAddrs()
		if err != nil {
			return nil, fmt.Errorf("finding the addresses of this host: %s; set --hosts-advertise", err.Error())
		}
		names = []string{machine}
		for _, a := range own {
			if ip, ok := a.(*net.IPNet); ok && ip.IP.IsGlobalUnicast() && len(names) < host.MaxAddresses {
				names = append(names, ip.IP.String())
			}
		}
	}
	for _, name := range names {
		if _, _, err := net.SplitHostPort(name); err != nil {
			name = net.JoinHostPort(name, strconv.Itoa(int(bound.Port())))
		}
		all = append(all, name)
	}
	return all, nil
}

// upHosts makes the listener, the broker's users and up's own workers agree with the records of hosts.
type upHosts struct {
	n        *process
	workers  *upWorkers
	listener *front.HostListener  // nil until takeListener has got it
	opened   chan hostListener    // gets the listener from its optional part, once
	users    map[string]string    // the mechanisms of those that it has made
	said     map[string]string    // the last problem that was logged, by host
	removed  map[string]bool      // the clusters whose jobs no longer expect its worker
	drained  map[string]time.Time // by cluster, when its worker has surely gone
	reserved []string             // the clusters that have hosts, or the jobs of earlier ones
}

// serveHosts lets hosts in, if the options say so. It must be called before the first worker starts.
// used are the clusters that have jobs.
func (o *UpOptions) serveHosts(ctx context.Context, n *process, b *broker.Broker, w *upWorkers, used []string) error {
	var r host.Registry
	after, err := fetch.ReadFrom(ctx, n.Kafka, n.Names.Access(), nil, fetch.ReadCommitted, func(record *kgo.Record) error {
		topic.ApplyHost(&r, string(record.Key), record.Value)
		return nil
	})
	if err != nil {
		return fmt.Errorf("reading the hosts: %w", err)
	}
	u := &upHosts{n: n, workers: w, users: map[string]string{}, said: map[string]string{}, removed: map[string]bool{}, drained: map[string]time.Time{}}
	if u.reserved, err = o.stillReserved(ctx, n.topics, &r, used); err != nil {
		return err
	}
	switch {
	case o.Hosts.Listen != "":
		u.opened = make(chan hostListener, 1)
		n.parts.open(ctx, n.stack, u.listenerPart(o, b))
		err = n.parts.await(ctx)
	case r.Listener != nil:
		err = u.storeListener(ctx, &r, nil)
	}
	if err != nil {
		return err
	}
	if err := u.apply(ctx, &r); err != nil || o.Hosts.Listen == "" {
		return err
	}
	if o.HTTP.Addr == "" { // otherwise the server does it
		n.exportHosts(ctx)
	}
	u.follow(ctx, r, after)
	return nil
}

// stillReserved returns the clusters that have lost their last host, and have a job that would take up's worker for one.
func (o *UpOptions) stillReserved(ctx context.Context, t *query.Topics, r *host.Registry, used []string) (reserved []string, err error) {
	for _, c := range r.Reserved.Clusters {
		if o.NoWorkers || !slices.Contains(used, c) || slices.Contains(o.Clusters, c) || slices.Contains(r.Clusters(), c) {
			continue
		}
		jobs, err := t.Definitions(ctx)
		if err != nil {
			return nil, err
		}
		onEveryHost := false
		for _, j := range jobs {
			onEveryHost = onEveryHost || j.Job.Cluster == c && j.Job.Each != "" && len(j.Job.Hosts) == 0 && member.NeedOfJob(&j.Job).RunsOn.Matches(o.Labels)
		}
		if onEveryHost {
			reserved = append(reserved, c)
			o.Log.Warn("the hosts of a cluster were removed, so its jobs are waiting. Add a host, or list the cluster in --clusters to run them here", "cluster", c)
		} else if len(o.Clusters) == 0 {
			o.Log.Warn("the hosts of a cluster were removed, so its jobs run here again; to prevent that, name only other clusters in --clusters", "cluster", c)
		}
	}
	return reserved, nil
}

// follow applies each change of the records after an offset. It also applies them once a second, for
// hosts that expire, and to repeat what has failed.
func (u *upHosts) follow(ctx context.Context, r host.Registry, after map[int32]int64) {
	records := make(chan *kgo.Record)
	u.n.roles.start(ctx, "records of hosts", func(ctx context.Context) error {
		for ctx.Err() == nil {
			err := fetch.Follow(ctx, u.n.Kafka, u.n.Names.Access(), maps.Clone(after), fetch.ReadCommitted, func(record *kgo.Record) error {
				select {
				case records <- record:
					after[record.Partition] = record.Offset + 1
				case <-ctx.Done():
				}
				return nil
			})
			if fetch.OffsetsInvalid(err) {
				after = map[int32]int64{0: fetch.FromStart} // the topic has one partition
			}
			if clock.Sleep(ctx, untilFollowing) {
				u.n.Log.Warn("cannot watch for host changes; retrying", "error", err)
			}
		}
		return ctx.Err()
	})
	u.n.roles.start(ctx, "hosts", func(ctx context.Context) error {
		for {
			select {
			case <-ctx.Done():
				return ctx.Err()
			case record := <-records:
				topic.ApplyHost(&r, string(record.Key), record.Value)
			case <-time.After(time.Second):
			}
			if err := u.apply(ctx, &r); err != nil && ctx.Err() == nil {
				u.n.Log.Warn("cannot update the hosts' broker accounts; retrying", "error", err)
			}
		}
	})
}

func (u *upHosts) apply(ctx context.Context, r *host.Registry) (err error) {
	taken, err := u.takeListener(ctx, r)
	if taken { // a host that came before its user exists would be refused for good
		defer func() { go u.listener.Serve(context.WithoutCancel(ctx)) }()
	}
	err = errors.Join(err, u.reserve(ctx, r))
	now, hosts, said, wanted := time.Now(), map[string]front.Host{}, map[string]string{}, map[string]host.Host{}
	for _, h := range r.Hosts {
		what, remedy := r.Problem(&h, now)
		if said[h.Name] = what; what != "" && what != u.said[h.Name] {
			u.n.Log.Warn("a host needs attention", "what", what, "do", remedy)
		}
		known := u.client(&h)
		if h.Expired(now) {
			known.Refusal = what + ". To fix it on the Belfry server: " + remedy
		}
		hosts[h.Certificate], wanted[h.User] = known, h
		for _, old := range h.OldFiles {
			if !old.Expired(now) {
				hosts[old.Certificate], wanted[old.User] = u.client(&old), old
			}
		}
	}
	if u.said = said; u.listener == nil {
		return err
	}
	u.listener.Set(hosts)
	for user, mechanism := range u.users {
		if _, ok := wanted[user]; !ok {
			if err := u.n.acls.DeleteUser(ctx, mechanism, user); err != nil {
				return err
			}
			delete(u.users, user)
		}
	}
	for _, h := range wanted {
		if u.users[h.User] == "" && h.Certificate != "" {
			err = errors.Join(err, u.createUser(ctx, &h))
		}
	}
	return err
}

// client returns what the listener needs to know about a join file.
func (u *upHosts) client(h *host.Host) front.Host {
	known := front.Host{Name: h.Name, User: h.User, Addresses: h.Addresses}
	known.Groups, known.Transactions = acl.Coordinated(acl.WorkerRights(u.n.Names, h.Cluster))
	return known
}

// reserve keeps up's own workers from the clusters of hosts, in this process and in later ones.
func (u *upHosts) reserve(ctx context.Context, r *host.Registry) error {
	u.reserved = slices.Compact(slices.Sorted(slices.Values(append(r.Clusters(), u.reserved...))))
	u.workers.leaveToHosts(u.reserved)
	unnamed := u.workers.o.NoWorkers || len(u.workers.o.Clusters) > 0
	if !slices.Equal(u.reserved, r.Reserved.Clusters) || unnamed != r.Reserved.Unnamed {
		value, err := topic.EncodeReserved(host.Reserved{Clusters: u.reserved, Unnamed: unnamed})
		if err == nil {
			err = u.store(ctx, r, host.ReservedKey, value)
		}
		if err != nil {
			return fmt.Errorf("storing the clusters of hosts: %w", err)
		}
	}
	return u.removeOwnWorkers(ctx, u.reserved)
}

// store writes a record, and applies it to r.
func (u *upHosts) store(ctx context.Context, r *host.Registry, key string, value []byte) error {
	err := u.n.writer.ProduceSync(ctx, &kgo.Record{Topic: u.n.Names.Access(), Key: []byte(key), Value: value})
	if err == nil {
		topic.ApplyHost(r, key, value)
	}
	return err
}

// removeOwnWorkers tells the jobs with each not to wait for up's workers of the clusters that are left to hosts.
// It does so again when the worker has gone, because a job that is applied meanwhile still sees the worker.
func (u *upHosts) removeOwnWorkers(ctx context.Context, clusters []string) error {
	for _, c := range clusters {
		drained, again := u.drained[c]
		if again && u.workers.isUp(c) { // it is still finishing its commands
			u.drained[c] = time.Now().Add(u.workers.o.Drain + stopMargin)
			continue
		}
		if u.removed[c] || !u.workers.leftToHosts(c) || time.Now().Before(drained) {
			continue
		}
		if err := removeUpWorker(ctx, u.n.topics, c); err != nil {
			return err
		}
		u.removed[c], u.drained[c] = again, time.Now().Add(u.workers.o.Drain+stopMargin)
	}
	return nil
}

func removeUpWorker(ctx context.Context, t *query.Topics, cluster string) error {
	_, err := mutate.New(mutate.Options{Topics: t}).RemoveHost(ctx, access.Principal{Name: "belfry up", Role: access.Admin, Via: access.CLI}, "up-"+cluster)
	return err
}

func (u *upHosts) createUser(ctx context.Context, h *host.Host) error {
	rights, err := acl.HostRights(u.n.Names, h)
	if err == nil {
		err = u.n.acls.Grant(ctx, "User:"+h.User, rights)
	}
	if err == nil {
		err = u.n.acls.CreateUser(ctx, h.Mechanism, h.User, h.Certificate)
	}
	if err != nil {
		return fmt.Errorf("host %s: %w", h.Name, err)
	}
	u.users[h.User] = h.Mechanism
	return nil
}

// leaveToHosts lets the workers of clusters that have hosts finish their commands and stop, unless the options name the clusters.
func (w *upWorkers) leaveToHosts(clusters []string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, c := range clusters {
		if w.ofHosts[c] || w.stopped || len(w.o.Clusters) > 0 {
			continue
		}
		w.ofHosts[c] = true
		if w.o.NoWorkers {
			continue
		}
		w.n.Log.Info("jobs in this cluster run only on its hosts. To run them here too, list the cluster in --clusters", "cluster", c)
		if finish := w.finish[c]; finish != nil {
			close(finish)
		}
	}
}

// stopFinished stops the worker of a cluster that is left to hosts. It is called when that worker's last command has ended.
func (w *upWorkers) stopFinished(cluster string) {
	w.mu.Lock()
	if w.stopped { // all workers are being stopped already
		w.mu.Unlock()
		return
	}
	stop, stopped := w.running[cluster], make(chan error, 1)
	w.running[cluster] = func(context.Context) error { return <-stopped }
	delete(w.finish, cluster)
	w.mu.Unlock()

	limit, cancel := context.WithTimeout(context.Background(), w.o.Drain+stopMargin)
	defer cancel()
	stopped <- stop(limit)
}

// hasKeptCommands reports whether the last process has left a command of the named worker running. It is asked
// for a cluster that is left to hosts, whose worker must then start once more to report the result.
func (w *upWorkers) hasKeptCommands(ctx context.Context, name string) bool {
	members, err := metadata.DescribeTopic(ctx, w.n.client, w.n.Names.Members())
	kept := false
	if err == nil {
		kept, err = worker.HasKeptCommands(members.ID.String(), name)
	}
	if err != nil {
		w.n.Log.Warn("cannot look for commands that the previous process started. Their runs are marked as lost", "worker", name, "error", err)
	}
	return kept
}

// isUp reports whether the worker of a cluster is running, and has not been told to stop.
func (w *upWorkers) isUp(cluster string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.finish[cluster] != nil
}

func (w *upWorkers) leftToHosts(cluster string) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.ofHosts[cluster]
}
