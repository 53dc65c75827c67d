package main

import (
	"context"
	"errors"
	"path/filepath"

	"github.com/belfry-cron/belfry/internal/kafka"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/test/harness/observe"
	"github.com/belfry-cron/belfry/test/sim/check"
)

// up is the name of `belfry up`. As a tag it asks for a lab without Kafka, where that is the
// only member.
const up = "up"

// embedded stands for the version of Kafka in such a lab.
const embedded = "embedded"

// prepareUp chooses where the embedded broker will listen.
func (l *lab) prepareUp() (err error) {
	l.apart = errHere
	l.client.SASL = kafka.SASL{Mechanism: broker.Mechanism, User: broker.User, PasswordFile: broker.SecretIn(l.upData())}
	l.client.Brokers, err = observe.Free(1)
	return err
}

func (l *lab) upData() string { return filepath.Join(l.dir, "data") }

// startUp starts `belfry up`, or starts it again with its data.
func (a *arm) startUp() (err error) {
	args := []string{"--dir", a.lab.upData(), "--listen", a.Kafka.Brokers[0], "--http", "127.0.0.1:0", "--clusters", a.Cluster, "--metrics-addr", a.ports[up]}
	a.Members[up], err = a.Up(append(args, a.slotFlags()...)...)
	return err
}

// evidence reads the topics after all members have left. The embedded broker has left with
// `belfry up`, so another one serves its data meanwhile.
func (a *arm) evidence(ctx context.Context, f *figures) (check.Evidence, error) {
	if !a.e.tagged(up) {
		return a.Evidence(ctx, f.Began, f.Ended)
	}
	b, err := broker.Start(ctx, broker.Options{Dir: a.lab.upData(), Listen: a.Kafka.Brokers[0]})
	if err != nil {
		return check.Evidence{}, err
	}
	e, err := a.Evidence(ctx, f.Began, f.Ended)
	return e, errors.Join(err, b.Close())
}
