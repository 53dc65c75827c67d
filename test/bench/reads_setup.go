package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/topicadmin"
	"github.com/belfry-cron/belfry/test/harness/ports"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// unlimitedRate keeps a server's rate limit out of the measurements.
const unlimitedRate = "--api-rate=100000"

// served is a running installation with a past.
type served struct {
	*installation
	past       *past
	server     *site.Process
	url, token string
}

// upWithPast starts `belfry up` on a folder with the past. It uses the one in -pasts if an earlier run has left it.
func (b *bench) upWithPast(ctx context.Context, p *past) (*served, error) {
	dir := filepath.Join(b.pasts, fmt.Sprintf("%s-%d", p.name, p.runs))
	if b.pasts == "" {
		dir = filepath.Join(b.dir, dir)
	}
	data, endFile := filepath.Join(dir, "data"), filepath.Join(dir, "end")
	end, err := os.ReadFile(endFile)
	reused := err == nil
	if reused {
		err = p.end.UnmarshalText(end)
	} else {
		err = fillFolder(ctx, data, p)
	}
	web, errWeb := ports.Address()
	if err := errors.Join(err, errWeb); err != nil {
		return nil, err
	}
	in, up, err := b.upIn(ctx, b.current, data, "--clusters", "cluster-a", "--http", web, unlimitedRate)
	if err != nil {
		return nil, err
	}
	in.Env = append(in.Env, "BELFRY_BROKERS="+in.kafka.Brokers[0])
	s := &served{installation: in, past: p, server: up, url: "http://" + web}
	if !reused {
		end, _ = p.end.MarshalText() // its year has four digits
		err = errors.Join(s.addPresent(ctx), os.WriteFile(endFile, end, 0o600))
	}
	return s.loggedIn(ctx, err)
}

// fillFolder makes a data folder of `belfry up` with the past.
func fillFolder(ctx context.Context, data string, p *past) (err error) {
	site.Logf("writing %d runs", p.runs)
	if err := errors.Join(os.RemoveAll(data), os.MkdirAll(data, 0o700)); err != nil {
		return err
	}
	embedded, err := broker.Start(ctx, broker.Options{Dir: data, Listen: "127.0.0.1:0"})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, embedded.Close()) }()
	login := kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, Password: embedded.Secret()}
	in := &installation{kafka: kafka.Options{Brokers: embedded.Addrs(), SASL: login}, shards: shards, names: topic.Names{Prefix: topic.DefaultPrefix}}
	if err := in.connect(); err != nil {
		return err
	}
	defer in.client.Close()
	if _, err := topicadmin.NewAdmin(in.client, in.names).EnsureTopics(ctx, []string{"cluster-a"}, shards, topicadmin.EnsureOptions{}); err != nil {
		return err
	}
	return in.writePast(ctx, p)
}

// kafkaWithPast writes the past to the real Kafka, and starts a scheduler, a worker and a server.
func (b *bench) kafkaWithPast(ctx context.Context, p *past) (*served, error) {
	web, err := ports.Address()
	if err != nil {
		return nil, err
	}
	in, err := b.onKafka(ctx)
	if err != nil {
		return nil, err
	}
	s := &served{installation: in, past: p, url: "http://" + web}
	err = in.writePast(ctx, p)
	if err == nil {
		err = in.startMembers(ctx, b.current)
	}
	if err == nil {
		s.server, _, err = in.startReady(ctx, "server-1", "server", "--data", in.data(), "--http", web, unlimitedRate)
	}
	if err == nil {
		err = s.addPresent(ctx)
	}
	return s.loggedIn(ctx, err)
}

// addPresent sets a timer for every hundredth run, and adds a job whose lateness shows what reads do to runs.
func (s *served) addPresent(ctx context.Context) error {
	_, err := s.fillTimers(ctx, job.Action{Command: []string{"/bin/true"}}, s.past.runs/100)
	return errors.Join(err, s.apply(ctx, 1, everySecond))
}

// loggedIn returns s with a token, and a job file to plan. After an error, also an earlier one, it closes s.
func (s *served) loggedIn(ctx context.Context, err error) (*served, error) {
	var printed string
	if err == nil {
		err = os.WriteFile(filepath.Join(s.Dir, "jobs.yaml"), []byte(`jobs: [{name: job-1, schedule: "@daily", command: [/bin/true]}]`), 0o600)
	}
	if err == nil {
		printed, err = s.Run(ctx, "token", "create", "bench-"+filepath.Base(s.Dir), "--role", "admin")
	}
	if err != nil {
		s.close()
		return nil, err
	}
	s.token = strings.Fields(printed)[0]
	return s, nil
}
