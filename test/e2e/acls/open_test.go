package acls

import (
	"fmt"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	kafkatest "github.com/belfry-cron/belfry/test/harness/kafka"
	"github.com/belfry-cron/belfry/test/harness/site"
)

// TestGrantingTakesNoRightAway uses a Kafka that allows what no ACL covers, as MSK does by default.
func TestGrantingTakesNoRightAway(t *testing.T) {
	if os.Getenv("BELFRY_TEST_ACLS") == "" {
		t.Skip("SKIPPED: BELFRY_TEST_ACLS=1 starts a Kafka with an authorizer")
	}
	bin, err := site.Binary(t.Context(), t.TempDir())
	require.NoError(t, err)
	w := &world{t: t, dir: t.TempDir(), bin: bin, kafka: kafkatest.Run(t, kafkatest.Options{
		Brokers: 1, Users: []string{"belfry", "other"}, Properties: []string{"allow.everyone.if.no.acl.found=true"},
	})}
	try := func(user, command string) error {
		_, err := w.as(user).Run(t.Context(), strings.Fields(command)...)
		return err
	}
	const addHost, grantWorker = "host add web1 --cluster cluster-a", "acls worker --cluster cluster-a --principal User:w --apply"
	require.NoError(t, try("belfry", "topics create --shards 1 --clusters cluster-a"))
	for _, user := range []string{"belfry", kafkatest.Admin} {
		require.ErrorContains(t, try(user, addHost), "belfry acls admin --principal User:"+user+" --apply --force --prefix ")
		require.ErrorContains(t, try(user, grantWorker), "would lock out")
	}
	require.ErrorContains(t, try("belfry", "acls admin --principal User:misspelt --apply --force"), "could never change ACLs again")
	require.NoError(t, try("other", "jobs"))

	require.NoError(t, try("belfry", "acls admin --principal User:belfry --apply --force"))
	w.until("a grant", func() error { return try("belfry", grantWorker) })
	for _, command := range []string{addHost, "jobs", "topics create --clusters cluster-b", "host remove web1"} {
		require.NoError(t, try("belfry", command), command)
	}
	require.Error(t, try("other", "jobs"))

	for n := range 4 {
		require.NoError(t, try("belfry", fmt.Sprintf("host add web%d --cluster cluster-a", n)))
	}
	topics, err := w.as("belfry").Run(t.Context(), "topics", "list")
	require.NoError(t, err)
	require.Regexp(t, `runs\.cluster-a\s+4\s`, topics, "the fourth host needs a partition")
}
