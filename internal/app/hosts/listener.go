package hosts

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"

	"github.com/belfry-cron/belfry/internal/app/lifecycle"
	"github.com/belfry-cron/belfry/internal/core/host"
	"github.com/belfry-cron/belfry/internal/core/topic"
	"github.com/belfry-cron/belfry/internal/kafka/broker"
	"github.com/belfry-cron/belfry/internal/kafka/broker/front"
)

// openListener is the open listener for hosts, with the record that tells belfry host add its addresses and its
// certificate.
type openListener struct {
	listener *front.HostListener
	record   []byte
}

// listenerPart returns the optional part that opens the address for hosts, and passes the listener to takeListener. While the
// port is taken, the record of the last listener stays, so that join files remain valid.
func (c *reconciler) listenerPart(o Options, b *broker.Broker) lifecycle.Part {
	listens := false
	return lifecycle.Part{
		Name: lifecycle.PartHosts, Setting: []string{o.Listen},
		Try: func(ctx context.Context, own *lifecycle.Group) lifecycle.Result {
			if listens {
				return lifecycle.Result{}
			}
			l, err := c.listen(ctx, o, b)
			if err != nil {
				return lifecycle.Result{Err: err}
			}
			listens = true
			own.OnStop("listener for hosts", func(context.Context) error { return l.listener.Close() })
			c.opened <- *l
			return lifecycle.Result{}
		},
	}
}

// takeListener takes the listener over from its optional part, if that has opened it since the last call, and stores
// its record. It reports whether it has just done so, and the caller must then start to serve it. If Kafka fails, the
// next call tries again.
func (c *reconciler) takeListener(ctx context.Context, r *host.Registry) (taken bool, err error) {
	select {
	case l := <-c.opened:
		if err := c.storeListener(ctx, r, l.record); err != nil {
			c.opened <- l
			return false, err
		}
		c.listener = l.listener
		return true, nil
	default:
		return false, nil
	}
}

// storeListener writes the record from which belfry host add takes the addresses and the certificate for a join file. A
// nil record says that this belfry up does not listen for hosts.
func (c *reconciler) storeListener(ctx context.Context, r *host.Registry, record []byte) error {
	if err := c.store(ctx, r, host.ListenerKey, record); err != nil {
		return fmt.Errorf("storing the address for hosts: %w", err)
	}
	return nil
}

// listen opens the TLS listener for hosts, and builds its record. The certificate's key is derived from the broker's
// secret, which every backup contains. Join files therefore stay valid after a restart or a restore.
func (c *reconciler) listen(ctx context.Context, o Options, b *broker.Broker) (*openListener, error) {
	certificate, key, err := host.NewCertificate("belfry up", b.Secret())
	if err != nil {
		return nil, err
	}
	pair, err := tls.X509KeyPair([]byte(certificate), []byte(key))
	if err != nil {
		return nil, err
	}
	l, err := b.ListenForHosts(ctx, front.HostsOptions{Listen: o.Listen, Certificate: pair, Identify: host.FingerprintOf})
	if err != nil {
		// The cause is not wrapped, because the command line would recognise it and give advice about --listen.
		return nil, fmt.Errorf("listening for hosts: %s; choose another --hosts-listen", err.Error())
	}
	addresses, err := o.addresses(l.Addr(), c.p.Options.Host)
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	own := c.workers.Options()
	record, err := topic.EncodeListener(host.Listener{Addresses: addresses, Certificate: certificate, Clusters: own.Clusters, NoWorkers: own.NoWorkers})
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	c.p.Log.Info("listening for hosts", "addr", l.Addr().String(), "advertised", addresses)
	return &openListener{l, record}, nil
}
