package wire

import (
	"fmt"
	"slices"
)

// Dialog is how far the talk with a guest is. The zero value waits for Hello.
type Dialog struct{ last Kind }

// Take says whether a guest may send a frame of this kind now, and goes on. The
// error says what it should have sent.
func (d *Dialog) Take(kind Kind) error {
	next := map[Kind][]Kind{
		0:       {Hello},
		Hello:   {Started, Refused},
		Started: {Stdout, Stderr, Alive, Ended},
	}
	if !slices.Contains(next[d.last], kind) {
		return fmt.Errorf("the guest sent a frame of kind %d after one of kind %d", kind, d.last)
	}
	if kind != Stdout && kind != Stderr && kind != Alive {
		d.last = kind
	}
	return nil
}

// ParseEnd reads the payload of Ended and puts figures that cannot be right to
// zero.
func ParseEnd(payload []byte) (End, error) {
	var end End
	if err := Unmarshal(payload, &end); err != nil {
		return End{}, fmt.Errorf("the guest says in no known way how the command ended: %w", err)
	}
	end.CPU, end.PeakBytes = max(end.CPU, 0), max(end.PeakBytes, 0)
	return end, nil
}
