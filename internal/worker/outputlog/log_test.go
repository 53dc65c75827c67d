package outputlog

import (
	"bytes"
	"encoding/json/v2"
	"io"
	"log/slog"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func asJSON(w io.Writer) slog.Handler { return slog.NewJSONHandler(w, nil) }

type record struct {
	Job     string `json:"job"`
	Stream  string `json:"stream"`
	Line    string `json:"line"`
	Dropped int    `json:"lines"`
}

func records(t *testing.T, log []byte) (all []record) {
	for line := range bytes.Lines(log) {
		var r record
		require.NoError(t, json.Unmarshal(line, &r))
		all = append(all, r)
	}
	return all
}

func TestLinesAreWholeAndStayText(t *testing.T) {
	var out bytes.Buffer
	l := New(&out, asJSON)
	a := l.Attempt([]slog.Attr{slog.String("job", "a")}, nil)
	long := strings.Repeat("\x00", maxLine-2) + "x" // NULs are not shown, so it fits one record
	a.Output("stdout", []byte("one "))
	a.Output("stderr", []byte("\x1b[31m{\"job\":\"b\"}\r\n"))
	a.Output("stdout", []byte("line\n"+long+"über"))
	a.Flush()
	l.Flush(t.Context())
	require.Equal(t, []record{
		{"a", "stderr", `{"job":"b"}`, 0},
		{"a", "stdout", "one line", 0},
		{"a", "stdout", "x", 0},
		{"a", "stdout", "über", 0},
	}, records(t, out.Bytes()))
}

func TestStalledReaderCostsOnlyCountedLines(t *testing.T) {
	const length = maxLine / 2
	const lines = 2 * maxQueued / length
	reader, writer := io.Pipe()
	l := New(writer, asJSON)
	dropped := 0
	a := l.Attempt([]slog.Attr{slog.String("job", "flood")}, func(n int) { dropped += n })
	for range lines {
		a.Output("stdout", []byte(strings.Repeat("x", length)+"\n"))
	}
	slog.New(asJSON(l)).Info("run", "job", "own")
	require.Positive(t, dropped)

	go func() {
		l.Flush(t.Context())
		_ = writer.Close()
	}()
	log, err := io.ReadAll(reader)
	require.NoError(t, err)
	written, announced := map[string]int{}, 0
	for _, r := range records(t, log) {
		written[r.Job]++
		announced += r.Dropped
	}
	require.Equal(t, lines-dropped, written["flood"])
	require.Equal(t, dropped, announced)
	require.Equal(t, 1, written["own"])
}

func TestAFormattedLineFitsDockersLimit(t *testing.T) {
	for _, unit := range []string{"x", `"`, `ü\`, "\t€"} {
		var out bytes.Buffer
		l := New(&out, asJSON)
		long := strings.Repeat(unit, 40_000)
		l.Attempt([]slog.Attr{slog.String("job", "a")}, nil).Output("stdout", []byte(long+"\n"))
		l.Flush(t.Context())
		for line := range bytes.Lines(out.Bytes()) {
			require.LessOrEqual(t, len(line), 16<<10, unit)
		}
		var joined strings.Builder
		for _, r := range records(t, out.Bytes()) {
			joined.WriteString(r.Line)
		}
		require.Equal(t, long, joined.String())
	}
}
