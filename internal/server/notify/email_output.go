package notify

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/belfry-cron/belfry/internal/admin/auditlog"
	"github.com/belfry-cron/belfry/internal/admin/runs"
	"github.com/belfry-cron/belfry/internal/core/job"
	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/terminal"
)

// maxMailOutput is how much of an attempt's output a mail carries, in bytes.
const maxMailOutput = 256 << 10

// OutputReader calls each for the output records of an attempt, like output.Read.
type OutputReader func(ctx context.Context, ref runs.Ref, attempt int, each func(run.Output) error) error

// outputSource gives an outbox access to the output of runs. A notice only has the end of it, so a mail for the
// occasion output reads the rest. It also knows which output users have deleted. Its functions may be nil.
type outputSource struct {
	read      OutputReader
	deletions func(ctx context.Context, due time.Time) (auditlog.Deletions, error)
	log       *slog.Logger
}

// mailOutputs has the text in which a mail shows an attempt's output, for each attempt with a notice for the occasion
// output.
type mailOutputs map[attemptKey]string

type attemptKey struct {
	run    run.ID
	number int
}

// of returns the part of a mail that shows the output of n.
func (m mailOutputs) of(n *run.Notice) string {
	text, found := m[attemptKey{n.Run, n.Attempt}]
	switch {
	case !found:
		return indented(outputOf(n.Outcome))
	case n.When == job.WhenOutput:
		return text
	}
	return "" // with when: [failed, output], the same mail has all of it already
}

// forMail reads the output that a mail with these notices is to show. A summary shows none.
func (s outputSource) forMail(ctx context.Context, notices []run.Notice) mailOutputs {
	if isSummary(notices) {
		return nil
	}
	outputs := mailOutputs{}
	for i := range notices {
		if n := &notices[i]; n.When == job.WhenOutput && n.Outcome != nil {
			outputs[attemptKey{n.Run, n.Attempt}] = s.text(ctx, n)
		}
	}
	return outputs
}

// text returns the whole output of a notice's attempt, or its beginning and end with a line that says so.
func (s outputSource) text(ctx context.Context, n *run.Notice) string {
	o := n.Outcome
	tailIsAll := o.OutputBytes < run.TailBytes && int64(len(o.Tail)) == o.OutputBytes
	if tailIsAll && !strings.ContainsRune(o.Tail, utf8.RuneError) {
		return indented(terminal.Plain(o.Tail))
	}
	head := s.head(ctx, n)
	text := indented(terminal.Plain(terminal.Text(head)))
	switch {
	case int64(len(head)) >= o.OutputBytes:
		return text
	case len(head) == maxMailOutput:
		text += fmt.Sprintf("\nThe output is cut here. It has %d bytes, and a mail carries the first %d KiB.", o.OutputBytes, maxMailOutput>>10)
	default:
		text += fmt.Sprintf("\nThe output is cut here. It has %d bytes, and only %d could be read for this mail.", o.OutputBytes, len(head))
	}
	if end := indented(o.PlainTail()); end != "" {
		return text + " It ends with:\n" + end
	}
	return text + "\n"
}

// errHeadRead stops reading output that the mail has no use for.
var errHeadRead = errors.New("the beginning of the output has been read")

// head returns the output of a notice's attempt up to maxMailOutput, or up to its first gap.
func (s outputSource) head(ctx context.Context, n *run.Notice) (head []byte) {
	if s.read == nil {
		return nil
	}
	ref := runs.Ref{ID: n.Run, Job: n.Job, Due: n.Due, Cluster: n.Cluster}
	err := s.read(ctx, ref, n.Attempt, func(chunk run.Output) error {
		if chunk.CutBytes > 0 {
			return errHeadRead
		}
		head = append(head, chunk.Data[:min(len(chunk.Data), maxMailOutput-len(head))]...)
		if chunk.Last || len(head) == maxMailOutput {
			return errHeadRead
		}
		return nil
	})
	// The mail is sent anyway. Waiting for the output would hold up the failures behind it.
	if err != nil && !errors.Is(err, errHeadRead) {
		s.log.Warn("cannot read a run's output, so the mail about it lacks the output", "job", n.Job, "run", n.Run, "error", err)
	}
	return head
}

// indented returns output as a paragraph of a mail, or "" if it is blank.
func indented(output string) string {
	output = strings.TrimRight(output, " \t\n")
	if output == "" {
		return ""
	}
	return "\n    " + strings.ReplaceAll(output, "\n", "\n    ") + "\n"
}
