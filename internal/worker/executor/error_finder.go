package executor

import (
	"bytes"
	"strings"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/text/redact"
)

// searchedBytes is how much of the beginning of stderr is searched for an error. That bounds the processor time.
const searchedBytes = 1 << 20

// errorFinder looks for the first error in stderr, which progress may have pushed out of the kept end.
type errorFinder struct {
	line string
	// rest is the beginning of a line that has not ended yet, and at most stderrBytes long.
	rest []byte
	read int
}

func (f *errorFinder) write(p []byte) {
	if f.line != "" || f.read >= searchedBytes {
		return
	}
	f.read += len(p)
	end := bytes.LastIndexByte(p, '\n') + 1
	if end > 0 {
		f.line = run.ErrorLine(string(f.rest) + string(p[:end]))
		f.rest = f.rest[:0]
	}
	p = p[end:]
	f.rest = append(f.rest, p[:min(len(p), stderrBytes-len(f.rest))]...)
}

// finish returns the first error, or "". end is the end of stderr.
func (f *errorFinder) finish(end *ring) string {
	if f.line != "" {
		return f.line
	}
	if f.read < searchedBytes {
		return run.ErrorLine(string(f.rest))
	}
	_, wholeLines, _ := bytes.Cut(end.bytes(), []byte("\n"))
	return run.ErrorLine(string(wholeLines))
}

// withoutPasswords masks the passwords in the addresses of a line, because lists of runs show that line.
func withoutPasswords(line string) string {
	for _, password := range redact.PasswordsInAddresses(line) {
		line = strings.ReplaceAll(line, password, "***")
	}
	return line
}
