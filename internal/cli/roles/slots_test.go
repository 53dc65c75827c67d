package roles

import (
	"testing"

	"github.com/alecthomas/kong"
	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/core/claim"
	"github.com/belfry-cron/belfry/internal/core/run"
)

func TestANumberOfSlotsThatIsSetIsAHardLimit(t *testing.T) {
	file := kong.ResolverFunc(func(_ *kong.Context, _ *kong.Path, flag *kong.Flag) (value any, err error) {
		if flag.Name == "heavy-slots" {
			value = "2"
		}
		return value, nil
	})
	limits := func(args []string, options ...kong.Option) claim.Limits {
		var cmd struct{ slotFlags }
		_, err := kong.Must(&cmd, options...).Parse(args)
		require.NoError(t, err)
		return cmd.limits
	}
	all := []run.Queue{run.QueueRuns, run.QueueRetries, claim.QueueHeavy, claim.QueueCalls}
	require.Equal(t, claim.Limits{Soft: all}, limits(nil))
	require.Equal(t, claim.Limits{Soft: all, Reserve: new(25)}, limits([]string{"--slot-reserve=25"}))

	t.Setenv("BELFRY_RETRY_SLOTS", "2")
	require.Equal(t, claim.Limits{Soft: []run.Queue{claim.QueueCalls}}, limits([]string{"--slots=8"}, kong.Resolvers(file)))
	require.Equal(t, claim.Limits{Soft: all}, limits([]string{"--slots=8", "--soft-slots"}))
}
