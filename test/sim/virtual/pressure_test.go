//go:build synctests

package virtual

import (
	"log/slog"
	"runtime"
	"testing"
	"testing/synctest"
	"time"
)

// The workers of a trial must follow its memory pressure, and not that of the machine that runs the tests.
// The trial also requires that every run starts once the pressure has ended.
func TestCommandsWaitWhileTheHostIsShortOfMemory(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	h := hand{seed: 1, version: kafka4, scenes: []scene{{"memory-pressure", (*trial).runShortOfMemory}}}
	synctest.Test(t, func(t *testing.T) { runTrial(t, h, slog.New(slog.DiscardHandler)) })
}

func (t *trial) runShortOfMemory() {
	t.memoryPressure.Store(10)
	defer t.memoryPressure.Store(0)
	t.pass(3 * time.Second) // workers read it every two seconds
	starts, messages := len(t.startsOf("tick-1")), len(t.messages())
	t.pass(20 * time.Second)
	if n := len(t.startsOf("tick-1")) - starts; n > 0 {
		t.failf("%d commands started", n)
	}
	if len(t.messages()) == messages {
		t.failf("no message was sent, although messages do not wait for memory")
	}
}
