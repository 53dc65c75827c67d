package executor_test

import (
	"bytes"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"
	"unicode/utf8"

	"github.com/google/go-cmp/cmp"
	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

func epoch() time.Time { return time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC) }

// show writes chunks down, one word each.
func show(chunks []run.Output) string {
	var words []string
	for _, c := range chunks {
		word := fmt.Sprintf("%d:", c.Seq)
		switch {
		case c.CutBytes > 0:
			word += fmt.Sprintf("cut(%d)", c.CutBytes)
		case c.Stream != "":
			word += fmt.Sprintf("%s(%s)", c.Stream[3:], c.Data)
		}
		if c.Last {
			word += "."
		}
		words = append(words, word)
	}
	return strings.Join(words, " ")
}

func TestBounded(t *testing.T) {
	type write struct{ stream, text string }
	out := func(s string) write { return write{executor.Stdout, s} }
	err := func(s string) write { return write{executor.Stderr, s} }
	flush := write{}
	for name, tt := range map[string]struct {
		writes     []write
		want, tail string
		cut        int64
	}{
		"nothing":               {nil, "", "", 0},
		"a little":              {[]write{out("hey")}, "0:out(hey).", "hey", 0},
		"gathered":              {[]write{out("a"), err("x"), out("b")}, "0:out(ab) 1:err(x).", "axb", 0},
		"older first":           {[]write{err("x"), out("a")}, "0:err(x) 1:out(a).", "xa", 0},
		"flushed":               {[]write{out("a"), flush, out("b"), flush, flush}, "0:out(a) 1:out(b) 2:.", "ab", 0},
		"full chunks":           {[]write{out("abcde"), out("f")}, "0:out(abcd) 1:out(ef).", "abcdef", 0},
		"head exactly":          {[]write{out("abcdefgh")}, "0:out(abcd) 1:out(efgh) 2:.", "abcdefgh", 0},
		"head and whole tail":   {[]write{out("abcdefghij")}, "0:out(abcd) 1:out(efgh) 2:out(ij).", "abcdefghij", 0},
		"cut":                   {[]write{out("abcdefghijklmn")}, "0:out(abcd) 1:out(efgh) 2:cut(1) 3:out(jklm) 4:out(n).", "abcdefghijklmn", 1},
		"both cut":              {[]write{out("abcdefgh123456"), err("uvwxyz")}, "0:out(abcd) 1:out(efgh) 2:cut(2) 3:out(2345) 4:out(6) 5:err(vwxy) 6:err(z).", "abcdefgh123456uvwxyz", 2},
		"flood spares stderr":   {[]write{err("12345678"), err("e"), out("abcdefghijk")}, "0:err(1234) 1:err(5678) 2:cut(6) 3:out(ghij) 4:out(k) 5:err(e).", "12345678eabcdefghijk", 6},
		"many writes past head": {[]write{out("12345678"), out("abc"), out("def"), out("gh")}, "0:out(1234) 1:out(5678) 2:cut(3) 3:out(defg) 4:out(h).", "12345678abcdefgh", 3},
	} {
		t.Run(name, func(t *testing.T) {
			var chunks []run.Output
			limits := executor.Limits{HeadBytes: 8, TailBytes: 5, ChunkBytes: 4}
			b := executor.NewBounded(limits, func(o run.Output) { chunks = append(chunks, o) })
			now, written := epoch(), 0
			for _, w := range tt.writes {
				now = now.Add(time.Millisecond)
				if w == flush {
					b.Flush()
					require.False(t, b.Waiting())
					continue
				}
				p := []byte(w.text)
				b.Write(w.stream, p, now)
				clear(p) // it is the caller's again
				written += len(p)
			}
			o := run.Outcome{State: run.StateSucceeded}
			b.Finish(&o, now)
			require.Equal(t, tt.want, show(chunks))
			require.Empty(t, cmp.Diff(run.Outcome{State: run.StateSucceeded, OutputBytes: int64(written), OutputCutBytes: tt.cut, Tail: tt.tail}, o))
		})
	}
}

func TestBoundedTail(t *testing.T) {
	fill := strings.Repeat("x", 4096)
	for name, tt := range map[string]struct{ written, want string }{
		"short":                 {"grüße\n", "grüße\n"},
		"the last 4 KiB":        {"gone" + fill, fill},
		"cut in a character":    {"€" + fill[:4095], fill[:4095]},
		"begins in one, uncut":  {"\x82\xacabc", "\ufffdabc"},
		"ends in a character":   {"abc\xe2\x82", "abc\ufffd"},
		"no text at all":        {"a\xff\xfe\xfdb", "a\ufffdb"},
		"longer once made text": {strings.Repeat("a\xff", 2048), strings.Repeat("a\ufffd", 1024)},
	} {
		t.Run(name, func(t *testing.T) {
			b := executor.NewBounded(executor.Limits{}, func(run.Output) {})
			b.Write(executor.Stdout, []byte(tt.written), epoch())
			var o run.Outcome
			b.Finish(&o, epoch())
			require.Equal(t, tt.want, o.Tail)
		})
	}
}

// TestBoundedCause checks that the last line of stderr is the cause, whichever pipe was
// read last.
func TestBoundedCause(t *testing.T) {
	for name, tt := range map[string]struct {
		stderr []string
		stdout string
		want   string
	}{
		"stdout read last":   {[]string{"warning\nERROR disk full\n"}, "step 1 done\n", "ERROR disk full"},
		"a flood on stdout":  {[]string{"ERROR disk full\n"}, strings.Repeat("30000\n", 30_000), "ERROR disk full"},
		"a flood on stderr":  {[]string{strings.Repeat("50 %\r", 30_000), "refused\n\n"}, "done\n", "refused"},
		"a line in pieces":   {[]string{"\x1b[3", "1mERROR \xc3", "\xa9\x1b[0m"}, "done\n", "ERROR é"},
		"a line beyond Tail": {[]string{"ERROR " + strings.Repeat("x", 5000)}, "done\n", "ERROR " + strings.Repeat("x", 291) + "…"},
		"blank stderr":       {[]string{"\x1b[0m\n"}, "done\n", "done"},
	} {
		b := executor.NewBounded(executor.Limits{}, func(run.Output) {})
		for _, piece := range tt.stderr {
			b.Write(executor.Stderr, []byte(piece), epoch())
		}
		b.Write(executor.Stdout, []byte(tt.stdout), epoch())
		o := run.Outcome{State: run.StateFailed}
		b.Finish(&o, epoch())
		require.Equal(t, tt.want, o.Cause(), name)
	}
}

// Whatever is written: each stream comes out in order, its head and its
// tail whole, every byte either kept or counted as cut, within the limits.
func TestBoundedProperty(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		limits := executor.Limits{
			HeadBytes:  rapid.IntRange(1, 60).Draw(t, "head"),
			TailBytes:  rapid.IntRange(1, 30).Draw(t, "tail"),
			ChunkBytes: rapid.IntRange(1, 20).Draw(t, "chunk"),
		}
		var chunks []run.Output
		b := executor.NewBounded(limits, func(o run.Output) { chunks = append(chunks, o) })
		head, rest := map[string][]byte{}, map[string][]byte{}
		var all []byte
		for range rapid.IntRange(0, 20).Draw(t, "writes") {
			stream := rapid.SampledFrom([]string{executor.Stdout, executor.Stderr}).Draw(t, "stream")
			p := rapid.SliceOfN(rapid.Byte(), 0, 50).Draw(t, "p")
			b.Write(stream, p, epoch())
			for _, c := range p {
				if len(all) < limits.HeadBytes {
					head[stream] = append(head[stream], c)
				} else {
					rest[stream] = append(rest[stream], c)
				}
				all = append(all, c)
			}
			if rapid.Bool().Draw(t, "flush") {
				b.Flush()
			}
		}
		var o run.Outcome
		b.Finish(&o, epoch())

		got := map[string][]byte{}
		var cut int64
		for i, c := range chunks {
			require.Equal(t, i, c.Seq)
			require.Equal(t, i == len(chunks)-1, c.Last)
			require.LessOrEqual(t, len(c.Data), limits.ChunkBytes)
			got[c.Stream] = append(got[c.Stream], c.Data...)
			cut += c.CutBytes
		}
		kept := 0
		for _, s := range []string{executor.Stdout, executor.Stderr} {
			tail := rest[s][max(0, len(rest[s])-limits.TailBytes):]
			require.True(t, bytes.Equal(append(head[s], tail...), got[s]), "%s: %q", s, got[s])
			kept += len(got[s])
		}
		require.Equal(t, int64(len(all)), o.OutputBytes)
		require.Equal(t, int64(len(all)-kept), o.OutputCutBytes)
		require.Equal(t, o.OutputCutBytes, cut)
		require.True(t, utf8.ValidString(o.Tail))
		require.LessOrEqual(t, len(o.Tail), 4096)
	})
}

// Output waits for its chunk to fill no longer than it may.
func TestStreamFlushes(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		chunks := make(chan run.Output, 10)
		s := executor.NewStream(executor.Limits{ChunkBytes: 8}, func(o run.Output) { chunks <- o })
		for round := range 3 {
			begin := time.Now()
			s.Output(executor.Stdout, []byte("tick"))
			s.Output(executor.Stderr, []byte("tock"))
			first, second := <-chunks, <-chunks
			require.Equal(t, 100*time.Millisecond, time.Since(begin))
			require.Equal(t, "tick", string(first.Data))
			require.Equal(t, "tock", string(second.Data))
			require.Equal(t, 2*round, first.Seq)
			require.True(t, first.At.Equal(begin))
		}

		begin := time.Now()
		s.Output(executor.Stdout, []byte("a full chunk"))
		require.Equal(t, "a full c", string((<-chunks).Data))
		require.Zero(t, time.Since(begin))

		var o run.Outcome
		s.Close(&o)
		last := <-chunks
		require.Equal(t, "hunk", string(last.Data))
		require.True(t, last.Last)
		require.Equal(t, int64(36), o.OutputBytes)
		synctest.Wait()
		require.Empty(t, chunks)
	})
}

// Progress must not push the error of a successful command out of sight, wherever the writes end.
func TestSuccessKeepsItsFirstError(t *testing.T) {
	progress := strings.Repeat("copied a file\n", 10_000)
	for stderr, want := range map[string]string{
		progress + "dump: error: refused\n" + progress:           "dump: error: refused",
		strings.Repeat(progress, 10) + "dump: error: no newline": "dump: error: no newline",
		progress + "warning: cannot set the time\n":              "",
		"error: cannot reach postgres://bob:hunter22@db/shop\n":  "error: cannot reach postgres://bob:***@db/shop",
	} {
		b := executor.NewBounded(executor.Limits{}, func(run.Output) {})
		b.Write(executor.Stdout, []byte("error: only on stdout\n"), time.Time{})
		for part := range slices.Chunk([]byte(stderr), 13) {
			b.Write(executor.Stderr, part, time.Time{})
		}
		o := run.Outcome{State: run.StateSucceeded}
		b.Finish(&o, time.Time{})
		require.Equal(t, want, o.PrintedError())
	}
}
