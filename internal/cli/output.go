package cli

import (
	"fmt"

	"github.com/belfry-cron/belfry/internal/core/run"
	"github.com/belfry-cron/belfry/internal/core/topic"
)

// rawFlag is shared by the commands that print a run's output.
type rawFlag struct {
	Raw bool `help:"Print the output unchanged, including control characters."`
}

// outputPrinter prints the output of a run.
type outputPrinter struct {
	s    *session
	json bool
	raw  bool

	at     int // the attempt printed last
	chunks int
}

// show prints an output record.
func (p *outputPrinter) show(o run.Output) error {
	p.chunks++
	if err := p.print(&o); err != nil {
		return fmt.Errorf("showing the output: %w", err)
	}
	return nil
}

func (p *outputPrinter) print(o *run.Output) error {
	p.s.progress.Stop()
	if p.json {
		line, err := topic.Marshal(o)
		if err != nil {
			return err
		}
		_, err = fmt.Fprintf(p.s.out, "%s\n", line)
		return err
	}
	if p.at != 0 && o.Attempt != p.at {
		if _, err := fmt.Fprintf(p.s.out, "[belfry: attempt %d]\n", o.Attempt); err != nil {
			return err
		}
	}
	p.at = o.Attempt
	if o.CutBytes > 0 {
		if _, err := fmt.Fprintf(p.s.out, "\n[belfry: %d bytes are missing here]\n", o.CutBytes); err != nil {
			return err
		}
	}
	to, toErr := p.s.verbatim(p.raw)
	if o.Stream == "stderr" {
		to = toErr
	}
	_, err := to.Write(o.Data)
	return err
}
