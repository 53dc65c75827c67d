package cli

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/cli/render"
)

func TestNumbers(t *testing.T) {
	for want, ns := range map[string][]int32{
		"": nil, "4": {4}, "0-7": {7, 6, 5, 4, 3, 2, 1, 0}, "0-2,5,7-8": {0, 1, 2, 5, 7, 8},
	} {
		require.Equal(t, want, numbers(ns))
	}
}

func TestSpanAndRoughly(t *testing.T) {
	for d, want := range map[time.Duration]string{
		1234 * time.Microsecond: "1ms", 1234 * time.Millisecond: "1.23s", -3 * time.Millisecond: "-3ms",
		61234 * time.Millisecond: "1m1s",
	} {
		require.Equal(t, want, render.Span(d))
	}
	for d, want := range map[time.Duration]string{
		9 * time.Second: "9s", 90 * time.Second: "1m30s", 3700 * time.Second: "1h01m", 49 * time.Hour: "2d1h",
	} {
		require.Equal(t, want, roughly(d))
	}
}
