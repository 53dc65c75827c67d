package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
)

// eth0 is the interface of each host.
const eth0 = "eth0"

func deafen(v *victim, _ []string) action { return rule(v, "INPUT", "DROP", "-i", eth0) }

func mute(v *victim, _ []string) action { return rule(v, "OUTPUT", "DROP", "-o", eth0) }

// depose cuts a broker off from the controllers, while clients and the other brokers still reach it.
// It took effect if the controller has fenced the broker, and the broker does not know that.
func depose(v *victim, _ []string) action {
	number, isBroker := strings.CutPrefix(v.Name, "broker-")
	if !isBroker || v.lab.kafka.Version() == kafkatest.ZooKeeper {
		return action{
			Do:   func(context.Context) error { return errors.New("only a broker with KRaft can be deposed") },
			Undo: func(context.Context) error { return nil },
			Took: func(context.Context) bool { return false },
		}
	}
	var controllers []string
	for i := range zones {
		controllers = append(controllers, v.lab.kafka.Host(fmt.Sprintf("controller-%d", i+1)).Address)
	}
	id, _ := strconv.ParseInt(number, 10, 32) // the lab has named the broker
	deposed, neighbour := int32(id), int32(id%zones+1)
	a := rule(v, "OUTPUT", "DROP", "-d", strings.Join(controllers, ","))
	a.Took = func(ctx context.Context) bool {
		own, ownErr := liveBrokers(ctx, v.lab.client.Brokers[deposed-1])
		others, othersErr := liveBrokers(ctx, v.lab.client.Brokers[neighbour-1])
		if ownErr != nil || othersErr != nil {
			return false
		}
		return slices.Contains(own, deposed) && !slices.Contains(others, deposed)
	}
	return a
}

// liveBrokers returns the IDs of the brokers that the broker at an address lists. It uses a client of its own,
// because a client forgets a broker as soon as another broker no longer lists it.
func liveBrokers(ctx context.Context, address string) (ids []int32, err error) {
	ctx, cancel := context.WithTimeout(ctx, 5*time.Second)
	defer cancel()
	cl, err := kgo.NewClient(kgo.SeedBrokers(address), kgo.DisableClientMetrics())
	if err != nil {
		return nil, err
	}
	defer cl.Close()
	req := kmsg.NewPtrMetadataRequest()
	req.Topics = []kmsg.MetadataRequestTopic{} // nil would ask for all topics
	resp, err := req.RequestWith(ctx, cl.SeedBrokers()[0])
	if err != nil {
		return nil, err
	}
	for _, b := range resp.Brokers {
		ids = append(ids, b.NodeID)
	}
	return ids, nil
}

func lose(v *victim, settings []string) action {
	return rule(v, "INPUT", "DROP", "-i", eth0, "-m", "statistic", "--mode", "random", "--probability", fmt.Sprintf("%.4f", number(settings[0])/100))
}

// rule has the victim's host send packets to a target of iptables. It took effect if
// some went there.
func rule(v *victim, chain, target string, match ...string) action {
	run := func(do string) func(context.Context) error {
		return func(ctx context.Context) error {
			_, err := v.Host.Run(ctx, slices.Concat([]string{"iptables", "-w", do, chain}, match, []string{"-j", target})...)
			return err
		}
	}
	return action{Do: run("-A"), Undo: run("-D"), Took: func(ctx context.Context) bool {
		listed, err := v.Host.Run(ctx, "iptables", "-w", "-L", chain, "-v", "-x", "-n")
		return err == nil && slices.ContainsFunc(strings.Split(listed, "\n"), func(line string) bool {
			f := strings.Fields(line)
			return len(f) > 2 && f[2] == target && f[0] != "0"
		})
	}}
}

func slow(v *victim, settings []string) action {
	return action{
		Do: func(ctx context.Context) error {
			_, err := v.Host.Run(ctx, "tc", "qdisc", "add", "dev", eth0, "root", "tbf", "rate", settings[0], "burst", "32kbit", "latency", "400ms")
			return err
		},
		Undo: func(ctx context.Context) error {
			_, err := v.Host.Run(ctx, "tc", "qdisc", "del", "dev", eth0, "root")
			return err
		},
		Took: func(ctx context.Context) bool {
			listed, err := v.Host.Run(ctx, "tc", "-s", "qdisc", "show", "dev", eth0)
			return err == nil && strings.Contains(listed, "overlimits") && !strings.Contains(listed, "overlimits 0 ")
		},
	}
}
