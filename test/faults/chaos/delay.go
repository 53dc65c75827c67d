package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"strings"
	"time"

	"github.com/mdlayher/netlink"
)

// Messages, attributes and values of linux/netfilter/nfnetlink_queue.h. Unlike netem, this
// queue is in nearly every kernel.
const (
	netfilter, queueSubsystem     = 12, 3
	queueVerdict, queueConfig     = 1, 2
	configCommand, configCopy     = 1, 2
	packetHeader, verdictHeader   = 1, 2
	bindQueue, copyMeta, accepted = 1, 1, 1
)

// delay holds each packet that reaches the victim from another zone for the first setting,
// give or take the second.
func delay(v *victim, settings []string) action {
	mean, jitter := duration(settings[0]), duration(settings[1])
	divert := rule(v, "INPUT", "NFQUEUE", "-s", strings.Join(v.lab.beyondZoneOf(v.Name), ","))
	var queue *netlink.Conn
	return action{
		Do: func(ctx context.Context) (err error) {
			if queue, err = openQueue(v.Host.Space); err != nil {
				return fmt.Errorf("opening the queue of packets: %w", err)
			}
			go hold(queue, func() time.Duration { return mean - jitter + rand.N(2*jitter) })
			return divert.Do(ctx)
		},
		Undo: func(ctx context.Context) error {
			if queue == nil {
				return nil
			}
			err := divert.Undo(ctx)
			time.AfterFunc(mean+jitter, func() { _ = queue.Close() }) // closing drops what it holds
			return err
		},
		Took: divert.Took,
	}
}

// openQueue binds queue 0 in the network namespace of a process.
func openQueue(space int) (*netlink.Conn, error) {
	ns, err := os.Open(fmt.Sprintf("/proc/%d/ns/net", space))
	if err != nil {
		return nil, err
	}
	defer func() { _ = ns.Close() }()
	queue, err := netlink.Dial(netfilter, &netlink.Config{NetNS: int(ns.Fd())})
	if err != nil {
		return nil, err
	}
	return queue, errors.Join(queue.SetOption(netlink.NoENOBUFS, true),
		tellQueue(queue, queueConfig, configCommand, []byte{bindQueue, 0, 0, 0}),
		tellQueue(queue, queueConfig, configCopy, []byte{0, 0, 0, 0, copyMeta}))
}

// queueHead is the length of what precedes the attributes. All zeros name queue 0.
const queueHead = 4

func tellQueue(queue *netlink.Conn, message netlink.HeaderType, attribute uint16, value []byte) error {
	data, err := netlink.MarshalAttributes([]netlink.Attribute{{Type: attribute, Data: value}})
	if err != nil {
		return err
	}
	_, err = queue.Send(netlink.Message{
		Header: netlink.Header{Type: queueSubsystem<<8 | message, Flags: netlink.Request},
		Data:   append(make([]byte, queueHead), data...),
	})
	return err
}

// hold lets each packet pass after a while, until the queue is closed.
func hold(queue *netlink.Conn, while func() time.Duration) {
	for {
		packets, err := queue.Receive()
		if err != nil {
			return
		}
		for _, p := range packets {
			fields, err := netlink.NewAttributeDecoder(p.Data[queueHead:])
			for err == nil && fields.Next() {
				if fields.Type() == packetHeader {
					verdict := append([]byte{0, 0, 0, accepted}, fields.Bytes()[:4]...) // with the packet's number
					time.AfterFunc(while(), func() { _ = tellQueue(queue, queueVerdict, verdictHeader, verdict) })
				}
			}
		}
	}
}
