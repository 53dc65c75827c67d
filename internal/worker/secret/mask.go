package secret

import (
	"bytes"
	"maps"
	"slices"

	"github.com/belfry-cron/belfry/internal/core/text/redact"
	"github.com/belfry-cron/belfry/internal/worker/executor"
)

// Mask passes a command's output on with *** in place of the secret values that package
// redact recognises.
type Mask struct {
	out     executor.Output
	secrets *redact.Secrets
	// held is, for each stream, an end that may be the beginning of a value.
	held [2][]byte
}

// NewMask returns a mask in front of out, for the values of secrets and any further passwords.
func NewMask(values map[string]string, out executor.Output, passwords ...string) *Mask {
	return &Mask{out: out, secrets: redact.New(append(slices.Collect(maps.Values(values)), passwords...)...)}
}

// Output is an executor.Output. It masks what the command writes to a stream.
func (m *Mask) Output(stream string, p []byte) { m.pass(stream, p, true) }

// Text masks a text that is no part of the output, such as an error of a container engine.
func (m *Mask) Text(text string) string { return m.secrets.Mask(text) }

// Close passes on what was held back. Call it when the command has ended.
func (m *Mask) Close() {
	m.pass(executor.Stdout, nil, false)
	m.pass(executor.Stderr, nil, false)
}

// pass masks what was held back of the stream and p.
func (m *Mask) pass(stream string, p []byte, more bool) {
	held := &m.held[0]
	if stream == executor.Stderr {
		held = &m.held[1]
	}
	masked, rest := m.secrets.MaskPart(append(*held, p...), more)
	*held = bytes.Clone(rest)
	if len(masked) > 0 {
		m.out(stream, masked)
	}
}
