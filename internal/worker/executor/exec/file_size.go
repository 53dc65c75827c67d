package exec

import (
	"bytes"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// fileSizeMessage is what shells write to stderr when SIGXFSZ has killed their child.
const fileSizeMessage = "File size limit exceeded"

// FileSizeWatch looks for that message in a command's stderr. The kernel does not count
// the kills for RLIMIT_FSIZE and only tells the parent of the process, so the message is
// all that a worker can learn of one below the command itself.
type FileSizeWatch struct {
	Out executor.Output
	// end is the end of stderr, which may be the beginning of the message.
	end []byte
	// Seen may be read when the pipes are drained.
	Seen bool
}

// Output is an executor.Output that passes everything on.
func (w *FileSizeWatch) Output(stream string, p []byte) {
	if stream == executor.Stderr && !w.Seen {
		text := append(w.end, p...)
		w.Seen = bytes.Contains(text, []byte(fileSizeMessage))
		w.end = append(text[:0], text[max(0, len(text)-len(fileSizeMessage)):]...)
	}
	w.Out(stream, p)
}
