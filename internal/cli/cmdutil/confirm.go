package cmdutil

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

// CanAsk reports whether a question can be shown and answered.
func (s *Session) CanAsk() bool { return s.ErrTTY && term.IsTerminal(int(os.Stdin.Fd())) }

// TypedAtPrompt reports whether somebody typed the command into an interactive shell, which makes it
// the leader of a process group. A command of a script is none, although it may have a terminal, and one
// that ssh -t or docker run -t starts leads its session too.
func (s *Session) TypedAtPrompt() bool {
	sid, err := unix.Getsid(0)
	return s.StartedOnTerminal() && err == nil && sid != os.Getpid()
}

// StartedOnTerminal is like TypedAtPrompt, but also true of the only command of a terminal.
func (s *Session) StartedOnTerminal() bool { return s.CanAsk() && unix.Getpgrp() == os.Getpid() }

// Confirm asks a question on the terminal. usual is the meaning of an empty line; the end of the
// input means no.
func (s *Session) Confirm(ctx context.Context, question string, usual bool) (bool, error) {
	s.Progress.Stop()
	choices := "[y/N]"
	if usual {
		choices = "[Y/n]"
	}
	_, _ = fmt.Fprintf(s.Err, "%s %s ", render.OneLine(question), choices)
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
	_, _ = fmt.Fprintln(s.Err)
	return false, ctx.Err()
}
