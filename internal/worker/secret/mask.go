package secret

import (
	"bytes"
	"slices"
	"strings"

	"github.com/belfry-cron/belfry/internal/worker/executor"
)

const (
	// leastMasked is the length of the shortest value, or line of a value, that is
	// masked. Shorter ones occur everywhere by chance. The mask must not be longer, or masked
	// outputs could exceed their limit.
	leastMasked = 4
	mask        = "***"
)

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
		for _, form := range forms(value) {
			if len(form) >= leastMasked && !seen[form] {
				seen[form] = true
				m.values = append(m.values, []byte(form))
			}
		}
	}
	slices.SortFunc(m.values, func(a, b []byte) int { return len(b) - len(a) })
	return m
}

// MaskOutputs masks secret values in the outputs of an attempt, in place. No output grows.
func MaskOutputs(values, outputs map[string]string) {
	if len(outputs) == 0 {
		return
	}
	var masked strings.Builder
	m := NewMask(values, func(_ string, p []byte) { masked.Write(p) })
	for name, value := range outputs {
		masked.Reset()
		m.pass(executor.Stdout, []byte(value), true)
		outputs[name] = strings.ToValidUTF8(masked.String(), "") // a binary secret may match half a character
	}
}

// forms returns how a value may appear in output: whole, with other line ends, with its
// words joined as by an unquoted $VALUE, and line by line without the blanks around them.
func forms(value string) []string {
	joined := func(text string) string { return strings.Join(strings.Fields(text), " ") }
	lines := strings.FieldsFunc(value, func(r rune) bool { return r == '\r' || r == '\n' })
	all := []string{value, strings.Join(lines, "\n"), strings.Join(lines, "\r\n"), strings.ReplaceAll(value, "\n", " "), joined(value)}
	for _, line := range lines {
		all = append(all, strings.TrimSpace(line), joined(line))
	}
	return all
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
