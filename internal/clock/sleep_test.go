package clock

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

func TestOnlyAlignedTicksOfTwoLoopsCoincide(t *testing.T) {
	const later = 100 * time.Millisecond
	for aligned, apart := range map[bool]time.Duration{true: 0, false: later} {
		synctest.Test(t, func(t *testing.T) {
			first := Ticks(t.Context(), time.Second, aligned)
			Sleep(t.Context(), later)
			second := Ticks(t.Context(), time.Second, aligned)
			at := <-first
			require.Equal(t, apart, (<-second).Sub(at))
			require.Equal(t, time.Second, (<-first).Sub(at))
		})
	}
}
