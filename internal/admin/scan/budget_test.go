package scan_test

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/admin/scan"
	"github.com/belfry-cron/belfry/internal/core/access"
)

func TestOnePrincipalCannotTakeAllTurns(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := scan.NewBudget(3, time.Minute)
		take := func(name string) (func(), error) {
			_, release, err := b.Take(access.With(t.Context(), access.Principal{Name: name}))
			return release, err
		}
		const flood = 150
		granted, refused := make(chan func(), flood), make(chan error, flood)
		for range flood {
			go func() {
				if release, err := take("shop"); err != nil {
					refused <- err
				} else {
					granted <- release
				}
			}()
		}
		synctest.Wait()
		require.Len(t, granted, 2)

		asked := time.Now()
		release, err := take("data")
		require.NoError(t, err)
		require.Zero(t, time.Since(asked))
		release()

		for range flood - 2 {
			require.ErrorIs(t, <-refused, scan.ErrBusy)
		}
		(<-granted)()
		_, err = take("shop")
		require.NoError(t, err)
	})
}
