package cli_test

import (
	"bytes"
	"fmt"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kfake"
	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/belfry-cron/belfry/internal/cli"
	"github.com/belfry-cron/belfry/test/harness/site"
)

func doctor(t *testing.T, wantCode int, args ...string) string {
	t.Helper()
	var out, errs bytes.Buffer
	require.Equal(t, wantCode, cli.Main(append([]string{"doctor"}, args...), &out, &errs, nil), "%s%s", &out, &errs)
	require.Regexp(t, `\nsummary: \d+ ok, \d+ wrong; begin with .*\n$`, out.String())
	require.Contains(t, out.String(), " crashes on this host")
	return out.String()
}

func TestNoCheckOfDoctorStopsTheOthers(t *testing.T) {
	for says, fault := range map[string]kfake.Fault{
		"ok     disks of the brokers (unseen: the brokers do not":    {Keys: []kmsg.Key{kmsg.DescribeLogDirs}, TopLevel: true, Err: kerr.UnsupportedVersion},
		"this user needs the right DescribeConfigs":                  {Keys: []kmsg.Key{kmsg.DescribeConfigs}, Err: kerr.TopicAuthorizationFailed},
		"this user needs the right Describe on belfry.audit":         {Keys: []kmsg.Key{kmsg.Metadata}, Topic: "belfry.audit", Err: kerr.TopicAuthorizationFailed},
		"WRONG  queues: could not be checked":                        {Keys: []kmsg.Key{kmsg.OffsetFetch}, Err: kerr.GroupAuthorizationFailed},
		"WRONG  schedulers and workers: could not be checked":        {Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "belfry.members", Err: kerr.TopicAuthorizationFailed},
		"WRONG  jobs: could not be checked: reading the schedulers'": {Keys: []kmsg.Key{kmsg.ListOffsets}, Topic: "belfry.state", Err: kerr.TopicAuthorizationFailed},
	} {
		t.Run(says, func(t *testing.T) {
			c, err := kfake.NewCluster(kfake.NumBrokers(3))
			require.NoError(t, err)
			t.Cleanup(c.Close)
			brokers := "--brokers=" + strings.Join(c.ListenAddrs(), ",")
			var out bytes.Buffer
			require.Zero(t, cli.Main([]string{"topics", "create", "--shards=1", brokers}, &out, &out, nil), &out)
			fault.Count = -1
			c.Fault(fault)
			printed := doctor(t, 1, brokers)
			for _, want := range []string{says, "ok     brokers: 3", "ok     replicas of belfry.events", " queues", "ok     writing to Kafka", " schedulers and workers"} {
				require.Contains(t, printed, want)
			}
		})
	}
}

func TestDoctorChecksThisHostWithoutKafka(t *testing.T) {
	out := doctor(t, 3, fmt.Sprintf("--brokers=127.0.0.1:%d", site.FreePort(t)), "--wait=200ms")
	require.Contains(t, out, "WRONG  connection to Kafka: no Kafka broker answered")
}
