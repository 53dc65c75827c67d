package charts

import (
	"github.com/belfry-cron/belfry/internal/server/web/view"
)

// Meter is a bar that shows how much of something is in use.
type Meter struct {
	Used, Total int
	Tone        view.Tone
	Label       string
}

// MeterOf returns a meter that turns yellow at 80 % and red when it is full.
func MeterOf(used, total int, label string) Meter {
	m := Meter{Used: used, Total: total, Tone: view.Good, Label: label}
	switch {
	case total == 0 || used >= total:
		m.Tone = view.Bad
	case used*5 >= total*4:
		m.Tone = view.Late
	}
	return m
}

// Width returns the used part in percent.
func (m Meter) Width() int {
	if m.Total <= 0 {
		return 0
	}
	return min(100, 100*m.Used/m.Total)
}
