package notify

import (
	"cmp"
	"context"
	"log/slog"
	"os"
	"reflect"
	"slices"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/belfry-cron/belfry/internal/admin"
	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/fetch"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/server/history"
)

const (
	// reportInterval is how often a Monitor checks the targets of its Service. hostsInterval is how often it checks the
	// hosts, and the server's right to write notices.
	reportInterval = time.Second
	hostsInterval  = 30 * time.Second
	// rulesDelay is how late a Monitor may learn of an edit. It only needs the jobs for warnings and for notices about hosts.
	rulesDelay = 3 * time.Second
)

// Monitor runs in each server beside the delivery of notices. It finds out what keeps notices from arriving, and says
// so in the log and in the report that belfry status and doctor read.
//
// It also writes the notices that no shard can write: those about hosts, and those that are sent again because a target
// that had failed works again.
type Monitor struct {
	// Service is nil if this server delivers no notices.
	Service *Service
	// History is nil if this server has no history, and returns nil until that is open.
	History func() *history.DB
	Topics  *scan.Topics
	Log     *slog.Logger
	// LowOnSpace returns since when the disk of belfry up is full, or zero. It is nil in other processes.
	LowOnSpace func() time.Time

	rules jobRules
}

// Run starts the monitor's checks, and follows the notify rules in the jobs topic until ctx ends.
func (m *Monitor) Run(ctx context.Context) error {
	m.rules.jobs = map[string]jobRule{}
	var wg sync.WaitGroup
	wg.Go(func() { m.logProblems(ctx) })
	if m.Service != nil {
		wg.Go(func() { m.publishReports(ctx) })
		wg.Go(func() { m.checkRights(ctx) })
		wg.Go(func() { m.writeNotices(ctx) })
	}
	options := m.Topics.Kafka
	options.FetchWait = rulesDelay
	for again := true; again; again = clock.Sleep(ctx, hostsInterval) {
		m.warn(ctx, "reading the jobs' notify rules", fetch.Follow(ctx, options, m.Topics.Names.Jobs(), nil, fetch.ReadCommitted, func(r *kgo.Record) error {
			m.rules.fold(r, m.Log)
			return nil
		}))
	}
	wg.Wait()
	return nil
}

// warn logs that a check has failed, unless err is nil or the server is stopping.
func (m *Monitor) warn(ctx context.Context, doing string, err error) {
	if err != nil && ctx.Err() == nil {
		m.Log.Warn("cannot check the delivery of notices; retrying", "while", doing, "error", err)
	}
}

// logProblems warns once of each new reason why notices may not arrive, such as a job that names a target that does not
// exist. It runs until ctx ends.
func (m *Monitor) logProblems(ctx context.Context) {
	var logged []topicadmin.Finding
	var checked *run.DeliveryReport
	for version := int64(0); clock.Tick(ctx, reportInterval); {
		report := m.Service.report()
		if version == m.rules.version.Load() && reflect.DeepEqual(report, checked) {
			continue
		}
		version, checked = m.rules.version.Load(), report
		facts := diagnosis.Facts{Jobs: m.rules.facts()}
		if report != nil {
			facts.Delivery = &diagnosis.Delivery{Servers: 1, Reports: []run.DeliveryReport{*report}}
		} else if len(facts.Jobs) > 0 {
			facts.Delivery, _ = notices.Delivery(ctx, m.Topics) // others log that Kafka does not answer
		}
		found := facts.Notices()
		for _, f := range found {
			if f.Problem != "" && !slices.Contains(logged, f) {
				m.Log.Warn("notices may not arrive", "why", f.Problem, "do", f.Remedy)
			}
		}
		logged = found
	}
}

// checkRights keeps asking Kafka whether the server may write to the topic of notices.
func (m *Monitor) checkRights(ctx context.Context) {
	cluster := topicadmin.NewAdmin(m.Topics.Client, m.Topics.Names)
	for again := true; again; again = clock.Sleep(ctx, hostsInterval) {
		m.Service.writeDenied.Store(len(m.Service.Names()) > 0 && cluster.WriteDenied(ctx, m.Topics.Names.Notices()))
	}
}

// publishReports writes the state of this server's targets to the access topic whenever it changes, for belfry status
// and doctor. Before its first report, it removes the reports of servers that have stopped. It runs until ctx ends.
func (m *Monitor) publishReports(ctx context.Context) {
	var published *run.DeliveryReport
	for clock.Tick(ctx, reportInterval) {
		report := m.Service.report()
		if report == nil || report.Member == "" || reflect.DeepEqual(report, published) {
			continue
		}
		if published == nil {
			stale, _ := notices.StaleDeliveryReports(ctx, m.Topics) // they do no harm until the next start
			for _, r := range stale {
				_ = m.writeReport(ctx, r.Server, nil)
			}
		}
		value, err := topic.Marshal(report)
		if err == nil {
			err = m.writeReport(ctx, report.Server, value)
		}
		if m.warn(ctx, "reporting the targets of notices", err); err != nil {
			clock.Sleep(ctx, hostsInterval)
			continue
		}
		published = report
	}
}

// writeReport stores the report of the named server in the access topic. A nil value removes it.
func (m *Monitor) writeReport(ctx context.Context, server string, value []byte) error {
	return m.produce(ctx, &kgo.Record{Topic: m.Topics.Names.Access(), Key: []byte(run.DeliveryKeyPrefix + server), Value: value})
}

// produce writes records and waits for Kafka, for at most writeTimeout. It uses the writer of the Service, so it fails
// once that has stopped.
func (m *Monitor) produce(ctx context.Context, records ...*kgo.Record) error {
	ctx, cancel := context.WithTimeout(ctx, writeTimeout)
	defer cancel()
	return m.Service.writer.ProduceSync(ctx, records...)
}

// writeNotices checks the hosts every hostsInterval, and writes the notices about them. When a target has changed or
// works again, it also resends the undelivered notices of open incidents. It runs until ctx ends.
func (m *Monitor) writeNotices(ctx context.Context) {
	known, hosts, mended := newIncidents(), hostFacts{watchedSince: time.Now(), targets: m.hostTargets}, false
	for clock.Tick(ctx, reloadInterval) {
		if m.Service.client.Load() == nil || len(m.Service.Names()) == 0 {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-m.Service.mended:
			mended = true
		case <-time.After(hostsInterval):
		}
		err := m.readHosts(ctx, &hosts)
		if err == nil && (mended || known.read == nil || len(hosts.notices(known)) > 0) { // another server may have written them
			err = m.catchUp(ctx, known, &hosts, mended)
		}
		mended = mended && err != nil
		m.warn(ctx, "looking for hosts that are down and for lost notices", err)
	}
}

// hostTargets returns the targets that are told about a host. They are those of notify_hosts in the settings, or else
// those that are told of the failures of jobs that the host may run.
func (m *Monitor) hostTargets(name, cluster string) []string {
	settings := m.Service.current()
	if settings.Hosts != nil {
		return settings.Hosts
	}
	return slices.DeleteFunc(settings.Names(), func(target string) bool {
		t := settings.Targets[target]
		return !t.wantsHostNotices() || !m.rules.alarms(target, name, cluster)
	})
}

// readHosts brings f up to date. It reads the workers from the history if that is open, and otherwise from Kafka. If a
// read fails or no member at all is live, the hosts are probably not at fault, so their silence is counted from now
// again.
func (m *Monitor) readHosts(ctx context.Context, f *hostFacts) (err error) {
	if m.LowOnSpace != nil {
		f.ownHost, _ = os.Hostname() // the notice is of use without the name too
		f.diskFullSince = m.LowOnSpace()
	}
	var from admin.Reader = direct.NewReader(m.Topics)
	var db *history.DB
	if m.History != nil {
		db = m.History()
	}
	f.joined, err = hosts.Read(ctx, m.Topics)
	if err == nil && db != nil {
		from = db
		f.missed, _, err = db.HostsAndLocks(ctx)
	}
	roster, errMembers := from.Members(ctx, members.Filter{All: true})
	f.now, f.workers = time.Now(), map[string]member.Listed{}
	hearing := false
	for _, one := range roster.Members {
		if one.Role == member.RoleWorker {
			f.workers[one.ID] = one
		}
		hearing = hearing || one.Status == member.StatusLive
	}
	if err = cmp.Or(err, errMembers); err != nil || !hearing {
		f.watchedSince = f.now
	}
	return err
}

// catchUp reads the new records of the topic into known, and then writes the notices about hosts that are still
// missing. With repeat, it also resends those that were not delivered. After an error of Kafka, it clears known, so
// that the next call reads everything again.
func (m *Monitor) catchUp(ctx context.Context, known *incidents, hosts *hostFacts, repeat bool) error {
	name := m.Topics.Names.Notices()
	if known.read == nil {
		if err := m.readKept(ctx, known); err != nil {
			*known = *newIncidents()
			return err
		}
	}
	var err error
	known.read, err = fetch.ReadFrom(ctx, m.Topics.Kafka, name, known.read, fetch.ReadCommitted, func(r *kgo.Record) error {
		if n, err := topic.DecodeNotice(r.Value); err == nil {
			known.fold(n)
		}
		return nil
	})
	if err != nil {
		*known = *newIncidents()
		return err
	}
	notices := hosts.notices(known)
	if repeat {
		if known.cut {
			m.Log.Warn("cannot resend all undelivered notices, because too many problems are open at once. Run belfry notices list to see them", "limit", maxIncidents)
		}
		notices = append(notices, known.repeats(func(n *run.Notice, target string) bool {
			_, defined := m.Service.current().Targets[target]
			return defined && !m.rules.dropped(n.Job, target)
		})...)
	}
	var records []*kgo.Record
	for _, n := range notices {
		n.Type, n.At, n.By = run.NoticeTold, time.Now().UTC(), m.Service.o.Name
		value, err := topic.EncodeNotice(n)
		if err != nil {
			return err
		}
		records = append(records, &kgo.Record{Topic: name, Partition: topic.Partition(n.Job, int32(len(known.read))), Key: []byte(n.Job), Value: value})
		known.fold(n)
	}
	err = m.produce(ctx, records...)
	if err == nil {
		err = m.keep(ctx, known)
	}
	if err != nil {
		*known = *newIncidents()
	}
	return err
}
