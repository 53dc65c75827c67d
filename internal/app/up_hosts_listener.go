package app

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
)

// hostListener is an open listener with its record.
type hostListener struct {
	*front.HostListener
	record []byte
}

// listenerPart opens the address for hosts. Until then, the record of the last listener stays, so join files remain valid.
func (u *upHosts) listenerPart(o *UpOptions, b *broker.Broker) part {
	listens := false
	return part{partKind: kindOf(partHosts), setting: []string{o.Hosts.Listen}, try: func(ctx context.Context, own *roles) error {
		if listens {
			return nil
		}
		l, err := o.listenForHosts(ctx, b)
		if err != nil {
			return err
		}
		listens = true
		own.stack.push("listener for hosts", func(context.Context) error { return l.Close() })
		u.opened <- *l
		return nil
	}}
}

// takeListener stores the record of the listener once its part has opened it. It reports whether it has just done so.
func (u *upHosts) takeListener(ctx context.Context, r *host.Registry) (taken bool, err error) {
	select {
	case l := <-u.opened:
		if err := u.storeListener(ctx, r, l.record); err != nil {
			u.opened <- l
			return false, err
		}
		u.listener = l.HostListener
		return true, nil
	default:
		return false, nil
	}
}

func (u *upHosts) storeListener(ctx context.Context, r *host.Registry, record []byte) error {
	if err := u.store(ctx, r, host.ListenerKey, record); err != nil {
		return fmt.Errorf("storing the address for hosts: %w", err)
	}
	return nil
}

// listenForHosts opens the listener. Its key follows from the broker's secret, and so is in every backup.
func (o *UpOptions) listenForHosts(ctx context.Context, b *broker.Broker) (*hostListener, error) {
	certificate, key, err := host.NewCertificate("belfry up", b.Secret())
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	if err != nil {
		return nil, err
	}
	l, err := b.ListenForHosts(ctx, front.HostsOptions{Listen: o.Hosts.Listen, Certificate: pair, Identify: host.FingerprintOf})
	if err != nil {
		// With the cause's type, the advice would be about --listen.
		return nil, fmt.Errorf("listening for hosts: %s; choose another --hosts-listen", err.Error())
	}
	addresses, err := o.Hosts.addresses(l.Addr(), o.Host)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	record, err := topic.EncodeListener(host.Listener{Addresses: addresses, Certificate: certificate, Clusters: o.Clusters, NoWorkers: o.NoWorkers})
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	o.Log.Info("listening for hosts", "addr", l.Addr().String(), "advertised", addresses)
	return &hostListener{l, record}, nil
}
