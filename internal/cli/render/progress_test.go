package render

import (
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/require"
)

// lastLine keeps what a terminal shows in its current line.
type lastLine struct {
	mu   sync.Mutex
	text string
}

func (l *lastLine) Write(p []byte) (int, error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.text = strings.TrimPrefix(string(p), "\r\x1b[K")
	return len(p), nil
}

func TestProgress(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		line := &lastLine{}
		p := NewProgress(line, true)
		p.width = 40
		after := func(d time.Duration) string {
			<-time.After(d)
			synctest.Wait()
			line.mu.Lock()
			defer line.mu.Unlock()
			return line.text
		}
		p.Say("asking https://belfry.example.org/a/long/path")
		require.Empty(t, after(time.Second), "quick work shows nothing")
		require.Equal(t, "asking https://belfry.example.or … 2 s", after(time.Second))
		p.Stop()
		p.Say("reading")
		require.Empty(t, after(2*time.Second), "it must not draw over an answer")

		p.Step("sending requests", 0, 300)
		require.Empty(t, after(time.Second))
		p.Stop()
		p.Step("sending requests", 120, 300)
		p.Say("reading")
		require.Equal(t, "sending requests … 120 of 300, 2 s", after(time.Second))
		p.Stop()
		require.Empty(t, after(time.Second))
	})
}
