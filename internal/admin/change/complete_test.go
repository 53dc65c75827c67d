package change_test

import (
	"context"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/change"
)

func TestOnlyAChangeThatHasBegunOutlastsItsCaller(t *testing.T) {
	for writing, want := range map[bool]time.Duration{false: 0, true: time.Minute + time.Second} {
		synctest.Test(t, func(t *testing.T) {
			caller, leave := context.WithCancel(t.Context())
			request, doneRequest := change.Complete(caller, time.Minute)
			defer doneRequest()
			write, doneWrite := change.Complete(request, time.Second)
			defer doneWrite()
			if writing {
				require.NoError(t, change.BeginWriting(write))
			}
			left := time.Now()
			leave()
			<-write.Done()
			require.Equal(t, want, time.Since(left))
			require.ErrorIs(t, change.BeginWriting(write), context.Canceled, "nothing may be written afterwards")
		})
	}
}
