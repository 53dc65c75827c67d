package secret

import (
	"bytes"
	"slices"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const mask = "***"

// Mask passes a command's output on with *** in place of secret values. It
// recognises the forms of a value, but not one that the command has encoded.
type Mask struct {
	out    executor.Output
	values [][]byte // the longest first
	// held is, for each stream, an end that may be the beginning of a value.
	held [2][]byte
}

// NewMask returns a mask in front of out.
func NewMask(values map[string]string, out executor.Output) *Mask {
	m := &Mask{out: out}
	seen := map[string]bool{}
	for _, value := range values {
		for _, form := range executor.SecretForms(value) {
			if !seen[form] {
				seen[form] = true
				m.values = append(m.values, []byte(form))
			}
		}
	}
	slices.SortFunc(m.values, func(a, b []byte) int { return len(b) - len(a) })
	return m
}

// Output is an executor.Output. It masks what the command writes to a stream.
func (m *Mask) Output(stream string, p []byte) { m.pass(stream, p, false) }

// Close passes on what was held back. Call it when the command has ended.
func (m *Mask) Close() {
	m.pass(executor.Stdout, nil, true)
	m.pass(executor.Stderr, nil, true)
}

// pass masks what was held back of the stream and p. If more may follow, it holds back
// an end that more text could turn into a value, or into a longer one.
func (m *Mask) pass(stream string, p []byte, last bool) {
	held := &m.held[0]
	if stream == executor.Stderr {
		held = &m.held[1]
	}
	text := append(*held, p...)
	masked := make([]byte, 0, len(text))
	for len(text) > 0 {
		length, open := m.match(text)
		if open && !last {
			break
		}
		if length > 0 {
			masked, text = append(masked, mask...), text[length:]
		} else {
			masked, text = append(masked, text[0]), text[1:]
		}
	}
	*held = bytes.Clone(text)
	if len(masked) > 0 {
		m.out(stream, masked)
	}
}

// match returns the length of the longest value that text begins with, or 0. It reports
// in open whether text ends within a longer one.
func (m *Mask) match(text []byte) (length int, open bool) {
	for _, value := range m.values {
		if len(value) > len(text) {
			open = open || bytes.HasPrefix(value, text)
		} else if bytes.HasPrefix(text, value) {
			return len(value), open
		}
	}
	return 0, open
}
