package wire_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"io"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/belfry-cron/belfry/internal/worker/executor/microvm/wire"
)

// TestFrames: what is written is read, frame by frame, to the end.
func TestFrames(t *testing.T) {
	var stream bytes.Buffer
	c := wire.NewConn(&stream, wire.MaxToWorker)
	sent := []wire.Frame{
		{Kind: wire.Hello},
		{Kind: wire.Stdout, Payload: bytes.Repeat([]byte("x"), wire.MaxToWorker)},
		{Kind: wire.Ended, Payload: []byte("{}")},
	}
	for _, f := range sent {
		require.NoError(t, c.Write(f.Kind, f.Payload))
	}
	for _, want := range sent {
		got, err := c.Read()
		require.NoError(t, err)
		require.Equal(t, want.Kind, got.Kind)
		require.Equal(t, string(want.Payload), string(got.Payload))
	}
	_, err := c.Read()
	require.ErrorIs(t, err, io.EOF)
}

// TestHostileFrames: a frame that is too long is refused by its header, before
// any room is made for it.
func TestHostileFrames(t *testing.T) {
	for name, tt := range map[string]struct {
		stream string
		want   string
	}{
		"too long":        {"\x07\xff\xff\xff\xff", "longer than 65536"},
		"no kind":         {"\x00\x00\x00\x00\x00", "unknown kind 0"},
		"unknown kind":    {"\x63\x00\x00\x00\x00", "unknown kind 99"},
		"half a header":   {"\x07\x00", "unexpected EOF"},
		"half a payload":  {"\x07\x00\x00\x00\x05ab", "unexpected EOF"},
		"payload missing": {"\x07\x00\x00\x00\x05", "unexpected EOF"},
	} {
		t.Run(name, func(t *testing.T) {
			_, err := wire.NewConn(bytes.NewBufferString(tt.stream), wire.MaxToWorker).Read()
			require.ErrorContains(t, err, tt.want)
		})
	}
}

// TestDialog: a guest may only say what comes next.
func TestDialog(t *testing.T) {
	for name, tt := range map[string]struct {
		said []wire.Kind
		good bool
	}{
		"a whole talk":       {[]wire.Kind{wire.Hello, wire.Started, wire.Stdout, wire.Stderr, wire.Ended}, true},
		"refused":            {[]wire.Kind{wire.Hello, wire.Refused}, true},
		"output unasked":     {[]wire.Kind{wire.Hello, wire.Stdout}, false},
		"ended at once":      {[]wire.Kind{wire.Ended}, false},
		"two ends":           {[]wire.Kind{wire.Hello, wire.Started, wire.Ended, wire.Ended}, false},
		"output behind":      {[]wire.Kind{wire.Hello, wire.Started, wire.Ended, wire.Stdout}, false},
		"the worker's words": {[]wire.Kind{wire.Hello, wire.Start}, false},
	} {
		t.Run(name, func(t *testing.T) {
			var d wire.Dialog
			var err error
			for _, kind := range tt.said {
				require.NoError(t, err)
				err = d.Take(kind)
			}
			require.Equal(t, tt.good, err == nil, err)
		})
	}
}

// TestEndHasNoNegativeFigures: they would reach metrics.
func TestEndHasNoNegativeFigures(t *testing.T) {
	end, err := wire.ParseEnd([]byte(`{"status":9,"cpu_ns":-5,"peak_bytes":-1}`))
	require.NoError(t, err)
	require.Equal(t, wire.End{Status: 9}, end)
	_, err = wire.ParseEnd([]byte("bye"))
	require.ErrorContains(t, err, "in no known way")
}

// FuzzGuest: whatever a guest sends, reading ends, and nothing longer than
// allowed is handed on; a talk that is accepted ends with one Ended or Refused.
func FuzzGuest(f *testing.F) {
	var talk bytes.Buffer
	c := wire.NewConn(&talk, wire.MaxToWorker)
	end, err := json.Marshal(wire.End{Status: 3 << 8, CPU: time.Second})
	require.NoError(f, err)
	for _, frame := range []wire.Frame{{Kind: wire.Hello}, {Kind: wire.Started}, {Kind: wire.Stdout, Payload: []byte("hi")}, {Kind: wire.Ended, Payload: end}} {
		require.NoError(f, c.Write(frame.Kind, frame.Payload))
	}
	f.Add(talk.Bytes())
	f.Add([]byte("\x01\x00\x00\x00\x00\x04\x00\x00\x00\x02no"))
	f.Fuzz(func(t *testing.T, stream []byte) {
		c := wire.NewConn(bytes.NewBuffer(stream), wire.MaxToWorker)
		var d wire.Dialog
		for last := false; ; {
			frame, err := c.Read()
			if err == nil {
				err = d.Take(frame.Kind)
			}
			if err != nil {
				return
			}
			if last {
				t.Fatalf("frame of kind %d after the last", frame.Kind)
			}
			if len(frame.Payload) > wire.MaxToWorker {
				t.Fatalf("a payload of %d bytes", len(frame.Payload))
			}
			last = frame.Kind == wire.Ended || frame.Kind == wire.Refused
			if frame.Kind == wire.Ended {
				if e, err := wire.ParseEnd(frame.Payload); err == nil && (e.CPU < 0 || e.PeakBytes < 0) {
					t.Fatal(errors.New("negative figures"), e)
				}
			}
		}
	})
}
