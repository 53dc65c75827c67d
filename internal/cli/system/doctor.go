package system

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/belfry-cron/belfry/internal/admin/diagnosis"
	"github.com/belfry-cron/belfry/internal/admin/direct"
	"github.com/belfry-cron/belfry/internal/admin/hosts"
	"github.com/belfry-cron/belfry/internal/admin/jobs"
	"github.com/belfry-cron/belfry/internal/admin/members"
	"github.com/belfry-cron/belfry/internal/admin/notices"
	"github.com/belfry-cron/belfry/internal/admin/status"
	"github.com/belfry-cron/belfry/internal/admin/topics"
	"github.com/belfry-cron/belfry/internal/app/embedded"
	"github.com/belfry-cron/belfry/internal/cli/cmdutil"
	"github.com/belfry-cron/belfry/internal/cli/render"
	"github.com/belfry-cron/belfry/internal/core/expiry"
	"github.com/belfry-cron/belfry/internal/core/jobstate"
	"github.com/belfry-cron/belfry/internal/core/member"
	"github.com/belfry-cron/belfry/internal/core/phase"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/internal/telemetry/crash"
	"github.com/belfry-cron/belfry/internal/worker/executor"
	"github.com/belfry-cron/belfry/internal/worker/executor/exec"
	"github.com/belfry-cron/belfry/internal/worker/executor/microvm"
)

const (
	// certificateSoon is how long before it expires a certificate is reported.
	certificateSoon = 14 * 24 * time.Hour
	// waitingMany is how many runs may wait on a queue before doctor reports
	// it.
	waitingMany = 1000
	// overdueAfter is how long a run may be due without starting before doctor
	// reports it.
	overdueAfter = 10 * time.Second
)

// DoctorCmd is "belfry doctor".
type DoctorCmd struct {
	cmdutil.Connection
	cmdutil.OutputFlag
	cmdutil.MachineFlags
	Clusters []string `placeholder:"NAME" env:"BELFRY_CLUSTERS" help:"Clusters whose topics to check (default: all that have topics)."`
	Server   []string `placeholder:"URL" env:"BELFRY_SERVER" help:"Servers to check, such as https://belfry.example.org."`
	Limits   string   `enum:"required,best_effort" default:"best_effort" env:"BELFRY_LIMITS" help:"With \"required\", also check that this host can limit the memory and CPU of commands."`
}

func (DoctorCmd) Help() string {
	return "Checks Kafka (brokers, disks, topics, a standby), Belfry (schedulers, workers, job files, overdue runs, notifications, webhooks) and this host " +
		"(clock, certificate, crashes), and says how to fix each problem.\n\nWith --server it also asks servers whether they are ready. On the host " +
		"of a worker, pass the worker's --limits and --microvm to test resource limits and boot a virtual machine.\n\n" +
		"Failing and late jobs, and calendars, tokens and other things that expire soon, are listed on stderr, but do not count as problems. " +
		"A terminal shows only the problems; -o wide lists every check. The exit code is 1 if it finds any problem or cannot make a check, and 3 if no broker answers.\n\n" +
		"Examples:\n\n    belfry doctor\n    belfry doctor -o json\n    belfry doctor --server http://127.0.0.1:8080 --limits required\n    belfry doctor --microvm firecracker --microvm-kernel /boot/vmlinuz-6.1.0-58-cloud-amd64"
}

// Run examines the installation. A check that fails is a finding and stops no other.
func (c *DoctorCmd) Run(ctx context.Context, s *cmdutil.Session) error {
	c.noteDefaultBroker(s)
	var findings []topicadmin.Finding
	k, unreached := c.Dial(ctx, s)
	switch {
	case unreached == nil:
		defer k.Close()
		findings = c.examine(ctx, s, k)
	case cmdutil.ExitCode(unreached) == cmdutil.ExitUsage:
		return unreached
	default:
		findings = []topicadmin.Finding{{
			Check: "connection to Kafka", Problem: unreached.Error(),
			Remedy: "start Kafka, or correct --brokers and the credentials; topics, members and jobs could not be checked. " + cmdutil.IfKafkaIsLost,
		}}
	}
	findings = slices.Concat(findings, []topicadmin.Finding{c.certificate(time.Now()), crashes(time.Now())}, c.checkServers(ctx))
	if c.Limits == "required" {
		findings = append(findings, canLimit(s))
	}
	findings, unusable := c.tryMachine(ctx, s, findings)
	if err := cmp.Or(ctx.Err(), c.print(s, findings), unreached, unusable); err != nil {
		return err
	}
	if wrong := len(wrongChecks(findings)); wrong > 0 {
		return fmt.Errorf("%d of %d checks found a problem", wrong, len(findings))
	}
	return nil
}

// noteDefaultBroker is for users with BELFRY_SERVER. Their other commands ask that server, so they expect doctor to examine its Kafka.
func (c *DoctorCmd) noteDefaultBroker(s *cmdutil.Session) {
	if len(c.Server) > 0 && slices.Equal(c.Brokers, []string{cmdutil.DefaultListen}) {
		s.Note("doctor only asks the server whether it is ready. Its other checks use Kafka at %s. Set --brokers if that is not the server's Kafka", cmdutil.DefaultListen)
	}
}

func (c *DoctorCmd) print(s *cmdutil.Session, findings []topicadmin.Finding) error {
	if c.Output == "json" {
		return s.PrintJSON(findings)
	}
	if s.OutTTY && s.Output != "wide" {
		printProblems(s, findings)
		return nil
	}
	for _, f := range findings {
		if f.Problem == "" {
			s.Printf("ok     %s\n", f.Check)
			continue
		}
		s.Printf("WRONG  %s: %s\n       do: %s\n", f.Check, f.Problem, f.Remedy)
	}
	s.Printf("\n%s\n", summary(findings))
	return nil
}

// printProblems prints only what a person must act on. The command's error counts the problems.
func printProblems(s *cmdutil.Session, findings []topicadmin.Finding) {
	paragraph := func(text string) {
		for _, line := range render.Wrap(render.OneLine(text), s.Width-render.Gap) {
			s.Printf("  %s\n", line)
		}
	}
	wrong := wrongChecks(findings)
	for _, f := range wrong {
		s.Printf("Problem: %s\n", diagnosis.Title(f.Check))
		paragraph(f.Problem)
		paragraph("To fix it: " + f.Remedy)
		s.Printf("\n")
	}
	if len(wrong) == 0 {
		s.Printf("No problems in %s; -o wide lists them.\n", cmdutil.Counted(len(findings), "check"))
	}
}

func wrongChecks(findings []topicadmin.Finding) (wrong []topicadmin.Finding) {
	return slices.DeleteFunc(slices.Clone(findings), func(f topicadmin.Finding) bool { return f.Problem == "" })
}

// summary repeats the first problem, because causes come before their effects.
func summary(findings []topicadmin.Finding) string {
	wrong := wrongChecks(findings)
	if len(wrong) == 0 {
		return fmt.Sprintf("summary: all %d checks are ok", len(findings))
	}
	return fmt.Sprintf("summary: %d ok, %d wrong; begin with the check %q: %s", len(findings)-len(wrong), len(wrong), wrong[0].Check, wrong[0].Problem)
}

// examine lists the findings about Kafka first, because a problem there explains the others. It
// asks all questions at once: each may have to wait until Kafka has replaced a broker.
func (c *DoctorCmd) examine(ctx context.Context, s *cmdutil.Session, k *cmdutil.Connected) []topicadmin.Finding {
	var brokers, work []topicadmin.Finding
	var waiting topicadmin.Finding
	var wg sync.WaitGroup
	wg.Go(func() { brokers = k.Admin.Inspect(ctx, c.Clusters) })
	wg.Go(func() { waiting = queues(direct.NewReader(&k.Topics).ListTopics(ctx)) })
	var output []topicadmin.Finding
	if !c.embedded() { // up has --max-size
		wg.Go(func() { output = outputSize(ctx, k) })
	}
	wg.Go(func() { work = c.examineWork(ctx, s, k) })
	wg.Wait()
	if c.embedded() {
		brokers = slices.DeleteFunc(brokers, func(f topicadmin.Finding) bool { return strings.HasPrefix(f.Check, "brokers: ") })
	}
	return slices.Concat(brokers, []topicadmin.Finding{waiting}, output, work)
}

// outputSize says how large the output topics are. That is never a problem, because only the operator knows the disks.
func outputSize(ctx context.Context, k *cmdutil.Connected) []topicadmin.Finding {
	size, largest, err := k.Admin.OutputSize(ctx)
	const bound = "to limit that, set retention.bytes (per partition) and a smaller segment.bytes on topics such as "
	switch {
	case kafka.Denied(err):
		return []topicadmin.Finding{{Check: "output topics: their size is unknown without the right to describe the cluster; " + bound + k.Topics.Names.Output("CLUSTER")}}
	case largest == "": // other checks report a Kafka that does not answer
		return nil
	}
	return []topicadmin.Finding{{Check: fmt.Sprintf("output topics: %d MiB on all brokers; %s", size>>20, bound+largest)}}
}

// examineWork checks members and jobs.
func (c *DoctorCmd) examineWork(ctx context.Context, s *cmdutil.Session, k *cmdutil.Connected) []topicadmin.Finding {
	var err error
	if k.Shards, err = k.Admin.Shards(ctx); errors.Is(err, topicadmin.ErrNoTopics) {
		return nil // Inspect reports it
	} else if err != nil {
		return []topicadmin.Finding{topicadmin.Unchecked("members and jobs", err)}
	}
	facts := diagnosis.Facts{Now: time.Now(), WantStandby: !c.embedded()}
	var sample jobs.Sample
	var troubled troubledJobs
	var membersErr, jobsErr, kafkaErr, deliveryErr error
	var wg sync.WaitGroup
	wg.Go(func() { facts.Members, membersErr = members.Read(ctx, &k.Topics, members.Filter{Listen: true}) })
	var registry, hooks, offline []topicadmin.Finding
	wg.Go(func() { offline = k.Admin.CheckQueues(ctx, c.Clusters) })
	wg.Go(func() { registry = hosts.Check(ctx, &k.Topics) })
	var access status.AccessEnds
	wg.Go(func() { access = status.ReadAccessEnds(ctx, &k.Topics) })
	wg.Go(func() { hooks = status.CheckServers(ctx, &k.Topics) })
	wg.Go(func() { facts.Standby, _ = topics.ReadStandby(ctx, &k.Topics) }) // without it, the passive mark is still reported
	now := facts.Now
	ends := expiry.NewList(now)
	wg.Go(func() {
		sample, jobsErr = jobs.ReadSample(ctx, &k.Topics, func(j *jobs.JobState) diagnosis.Job {
			troubled.add(j)
			ends.AddJob(&j.Job.Job, j.AppliedAt)
			return jobFacts(j, now)
		})
	})
	wg.Go(func() { facts.Kafka, kafkaErr = k.Admin.Blockers(ctx) })
	wg.Go(func() { facts.Delivery, deliveryErr = notices.Delivery(ctx, &k.Topics) })
	wg.Wait()
	for i := range sample.Jobs {
		facts.Jobs = append(facts.Jobs, jobFacts(&sample.Jobs[i], facts.Now))
	}
	facts.Graph = sample.Graph
	var findings []topicadmin.Finding
	if kafkaErr != nil {
		facts.Kafka = []topicadmin.Finding{topicadmin.Unchecked(topicadmin.WritesCheck, kafkaErr)}
	}
	facts.Kafka = append(facts.Kafka, offline...)
	if facts.MembersUnknown = membersErr != nil; facts.MembersUnknown {
		findings = append(findings, topicadmin.Unchecked("schedulers and workers", membersErr))
	} else {
		findings = judgeMembers(facts.Members, facts.Now)
	}
	if facts.JobsUnknown = jobsErr != nil; facts.JobsUnknown {
		findings = append(findings, topicadmin.Unchecked("jobs", jobsErr))
	}
	if deliveryErr != nil {
		findings = append(findings, topicadmin.Unchecked(diagnosis.NoticesCheck, deliveryErr))
	}
	for _, note := range troubled.notes(sample.Jobs) {
		s.Note("%s", note)
	}
	noteExpiring(s, status.ExpiringOf(ends, &facts, access))
	if jobsErr == nil {
		s.NoteOutdatedZonesOf(ctx, direct.NewReader(&k.Topics))
	}
	if warning := facts.TooOld(); warning != "" {
		s.Note("warning: %s", warning)
	}
	if note := facts.UncheckedStarts(); note != "" {
		s.Note("%s", note)
	}
	if ready := facts.StandbyReady(); ready != "" {
		s.Note("%s", ready)
	}
	return slices.Concat(diagnosis.Check(&facts), findings, registry, hooks)
}

func noteExpiring(s *cmdutil.Session, expiring status.Expiring) {
	warnings, more := expiring.ToPrint()
	for _, w := range warnings {
		s.Note("warning: %s %s", w.Text(render.When), w.Remedy)
	}
	if more > 0 {
		s.Note("… and %d more that expire later", more)
	}
}

func jobFacts(s *jobs.JobState, now time.Time) diagnosis.Job {
	overdue := slices.ContainsFunc(s.Active, func(a jobstate.Active) bool {
		dispatched := a.Phase == phase.Dispatched || a.Phase == phase.Claimed
		return dispatched && now.Sub(a.NotBefore) > overdueAfter
	})
	facts := status.FactsOf(s)
	facts.Late, facts.Blocked = overdue, s.Health().Blocked
	return facts
}

func (c *DoctorCmd) certificate(now time.Time) topicadmin.Finding {
	f := topicadmin.Finding{Check: "client certificate"}
	end, err := kafka.TLS{CertFile: c.TLSCert, KeyFile: c.TLSKey}.CertificateExpiry()
	switch {
	case err != nil:
		f.Problem, f.Remedy = err.Error(), "correct --tls-cert and --tls-key"
	case !end.IsZero() && end.Sub(now) < certificateSoon:
		f.Problem, f.Remedy = "the certificate expires at "+end.UTC().Format(time.RFC3339), "renew it. No restart is needed"
	}
	return f
}

// checkServers asks each server whether it is ready.
func (c *DoctorCmd) checkServers(ctx context.Context) []topicadmin.Finding {
	var findings []topicadmin.Finding
	for _, url := range c.Server {
		f := topicadmin.Finding{Check: "server " + url}
		ctx, cancel := context.WithTimeout(ctx, healthLimit)
		a, err := fetchHealth(ctx, strings.TrimSuffix(url, "/"), false)
		cancel()
		switch {
		case err != nil:
			f.Problem, f.Remedy = err.Error(), "start the server, or correct --server"
		case !a.Ready:
			words := make([]string, 0, len(a.Reasons))
			for _, r := range a.Reasons {
				words = append(words, r.Detail)
			}
			f.Problem, f.Remedy = "the server is not ready: "+strings.Join(words, "; "), "see docs/runbooks/MemberUnready.md"
		}
		findings = append(findings, f)
	}
	return findings
}

// canLimit tries what a worker needs to limit commands: the kernel's cgroups.
func canLimit(s *cmdutil.Session) topicadmin.Finding {
	f := topicadmin.Finding{Check: "limits of commands on this host"}
	e := exec.New(exec.Options{Name: fmt.Sprintf("doctor-%d", os.Getpid()), Cgroup: true, Log: s.QuietLog()})
	if err := errors.Join(e.Limits(), e.Close()); err != nil {
		f.Problem, f.Remedy = err.Error(), "see docs/jobs/resources.md; in a systemd unit: Delegate=yes"
	}
	return f
}

// crashes looks for crash records of this host's members that are younger than a day.
func crashes(now time.Time) topicadmin.Finding {
	f := topicadmin.Finding{Check: "crashes on this host"}
	for _, file := range crash.Records(cmdutil.CrashFolder()) {
		if info, err := os.Stat(file); err == nil && now.Sub(info.ModTime()) < 24*time.Hour {
			f.Problem, f.Remedy = "a Belfry process crashed: "+file, "see docs/runbooks/MemberCrashed.md"
		}
	}
	return f
}

func queues(topics []topics.Topic, err error) topicadmin.Finding {
	f := topicadmin.Finding{Check: "queues"}
	if err != nil {
		return topicadmin.Unchecked(f.Check, err)
	}
	for _, t := range topics {
		if t.Waiting > waitingMany {
			f.Problem = fmt.Sprintf("%d runs wait on %s", t.Waiting, t.Name)
			f.Remedy = "add workers or slots for " + t.Cluster + "; see docs/runbooks/NoFreeSlot.md"
		}
	}
	return f
}

// embedded reports whether Kafka is the broker of a "belfry up" of this user. It
// is one process on one host, which is no problem there.
func (c *DoctorCmd) embedded() bool {
	return embedded.FindSASL(cmdutil.SecretFolders(), c.Brokers[0]) != kafka.SASL{}
}

// judgeMembers checks the clocks and the time zone data of members, whose heartbeats were read after an instant.
func judgeMembers(m member.Roster, from time.Time) []topicadmin.Finding {
	clocks := diagnosis.WrongClocks(&m)
	for i := range m.Members {
		b := &m.Members[i]
		age := from.Sub(b.HeardAt())
		stopped := b.Status == member.StatusLive && age > member.ClocksApart
		if stopped && len(clocks) == 0 {
			problem := fmt.Sprintf("the last heartbeat of %s on %s is %s old, so it has probably stopped", b.ID, b.Host, age.Round(time.Second))
			clocks = append(clocks, topicadmin.Finding{Check: diagnosis.ClocksCheck, Problem: problem, Remedy: "check that " + b.ID + " is running"})
		}
	}
	if len(clocks) == 0 {
		clocks = []topicadmin.Finding{{Check: diagnosis.ClocksCheck}}
	}
	zones := topicadmin.Finding{Check: "time zone data"}
	if len(m.Zones) > 1 {
		zones.Problem, zones.Remedy = "schedulers and workers use different time zone data: "+strings.Join(m.Zones, " and "), "use the same release or the same --zones everywhere"
	}
	return append(clocks, zones)
}

// tryMachine boots a virtual machine, if there are to be any, and adds what it
// finds.
func (c *DoctorCmd) tryMachine(ctx context.Context, s *cmdutil.Session, findings []topicadmin.Finding) ([]topicadmin.Finding, error) {
	o, err := c.Machines()
	if o == nil || err != nil {
		return findings, err
	}
	s.Progress.Say("booting a virtual machine")
	host := executor.Host{Name: fmt.Sprintf("doctor-%d", os.Getpid()), Keeper: []string{"belfry", cmdutil.KeeperWord}, Log: s.QuietLog()}
	host.Settings.MicroVM = o
	f := topicadmin.Finding{Check: "virtual machines"}
	machines, err := microvm.NewFor(host)
	if err == nil {
		var t microvm.Times
		t, err = machines.Probe(ctx)
		f.Check += fmt.Sprintf(" (by %s: ready after %s, a command had run after %s)", o.VMM, render.Span(t.Boot), render.Span(t.Run))
		err = errors.Join(err, machines.Close())
	}
	if err != nil {
		f.Check, f.Problem, f.Remedy = "virtual machines", err.Error(), "see docs/jobs/isolation.md"
	}
	return append(findings, f), nil
}
