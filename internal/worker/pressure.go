package worker

import (
	"context"
	"os"
	"strconv"
	"strings"
	"time"

	"github.com/belfry-cron/belfry/internal/clock"
	"github.com/belfry-cron/belfry/internal/core/claim"
)

// pressureEvery is how often the worker looks at the pressure of its host.
const pressureEvery = 2 * time.Second

// followPressure tells the loop whenever the host's memory pressure changes, and logs when that
// begins and ceases to hold runs back.
func (w *worker) followPressure(ctx context.Context) {
	if w.o.MemoryPressure == nil {
		return
	}
	var last float64
	for clock.Tick(ctx, pressureEvery) {
		if percent := w.o.MemoryPressure(); percent != last {
			last = percent
			w.inLoop(func() { w.notePressure(percent) })
		}
	}
}

func (w *worker) notePressure(percent float64) {
	was := w.state.UnderPressure()
	w.step(claim.Pressure{Memory: percent})
	switch is := w.state.UnderPressure(); {
	case is && !was:
		w.o.Log.Warn("the host is short of memory: commands start late or on other workers", "stalled_percent", percent, "at_most", claim.LongestHold)
	case was && !is:
		w.o.Log.Info("the host has enough memory again")
	}
}

// HostMemoryPressure returns the percentage of the last 10 s in which all of the host's
// processes waited for memory, or 0 if the kernel does not tell.
func HostMemoryPressure() float64 {
	text, err := os.ReadFile("/proc/pressure/memory")
	if err != nil {
		return 0
	}
	_, full, _ := strings.Cut(string(text), "full avg10=")
	value, _, _ := strings.Cut(full, " ")
	percent, err := strconv.ParseFloat(value, 64)
	if err != nil {
		return 0
	}
	return percent
}
