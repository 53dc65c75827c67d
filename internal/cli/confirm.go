package cli

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
	"golang.org/x/term"

	"github.com/belfry-cron/belfry/internal/cli/render"
)

// canAsk reports whether a question can be shown and answered.
func (s *session) canAsk() bool { return s.errTTY && term.IsTerminal(int(os.Stdin.Fd())) }

// typedAtPrompt reports whether somebody typed the command into an interactive shell, which makes it
// the leader of a process group. A command of a script is none, although it may have a terminal, and one
// that ssh -t or docker run -t starts leads its session too.
func (s *session) typedAtPrompt() bool {
	sid, err := unix.Getsid(0)
	return s.canAsk() && err == nil && unix.Getpgrp() == os.Getpid() && sid != os.Getpid()
}

// confirm asks a question on the terminal. usual is the meaning of an empty line; the end of the
// input means no.
func (s *session) confirm(ctx context.Context, question string, usual bool) (bool, error) {
	s.progress.Stop()
	choices := "[y/N]"
	if usual {
		choices = "[Y/n]"
	}
	_, _ = fmt.Fprintf(s.err, "%s %s ", render.OneLine(question), choices)
	lines := make(chan string, 1)
	go func() { // a read cannot be cancelled, but the process ends soon after ctx
		const longest = 4096
		if line, err := bufio.NewReader(io.LimitReader(os.Stdin, longest)).ReadString('\n'); err == nil {
			lines <- strings.ToLower(strings.TrimSpace(line))
		}
		close(lines)
	}()
	select {
	case <-ctx.Done():
	case line, ok := <-lines:
		if ok {
			return line == "y" || line == "yes" || line == "" && usual, nil
		}
	}
	_, _ = fmt.Fprintln(s.err)
	return false, ctx.Err()
}
