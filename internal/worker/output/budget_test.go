package output

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"
)

func TestAnHourlyJobNeverMeetsTheDefaultBudget(t *testing.T) {
	b := newJobBudgets(DefaultBudget)
	for hour := range 48 {
		for attempt := range 4 {
			require.True(t, b.take("hourly", 16<<20, time.Duration(hour)*time.Hour+time.Duration(attempt)*time.Second), "hour %d", hour)
		}
	}
}

func TestABudgetRefills(t *testing.T) {
	b := newJobBudgets(6000)
	require.True(t, b.take("a", 6000, 0))
	require.False(t, b.take("a", 101, time.Minute))
	require.True(t, b.take("a", 100, time.Minute))

	b.noteLoss("a", time.Minute)
	require.Equal(t, []string{"a"}, b.exceeded(time.Minute+overBudgetFor))
	require.Empty(t, b.exceeded(2*time.Hour))
	require.Empty(t, b.fullAt, "a job with a full budget takes no memory")
}
